//go:build !linux && !darwin

package volume

import "errors"

func (system) Space(string) (free, total int64, err error) { return 0, 0, errors.ErrUnsupported }
