//! Reads Rust source from standard input, and prints the places that `go-shim/internal/test/mutate` can change.
//!
//! Each line has the kind of mutation, the byte range of the code, and the byte range of its operator
//! if it is a comparison. Tests, constants and the arguments of macros are left out.

use std::ops::Range;

use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Attribute, BinOp, Expr, Item, Stmt};

#[derive(Default)]
struct Sites(Vec<(&'static str, Range<usize>, Range<usize>)>);

impl Sites {
    fn add_condition(&mut self, kind: &'static str, condition: &Expr) {
        if !binds_names(condition) {
            self.0.push((kind, condition.span().byte_range(), 0..0));
        }
    }

    /// Adds each operand of a chain such as `a && b && c`, but not the partial chain `a && b`.
    fn add_operands(&mut self, kind: &'static str, chain: &syn::ExprBinary) {
        let operator = std::mem::discriminant(&chain.op);
        for operand in [&*chain.left, &*chain.right] {
            if !matches!(operand, Expr::Binary(inner) if std::mem::discriminant(&inner.op) == operator) {
                self.add_condition(kind, operand);
            }
        }
    }
}

fn binds_names(condition: &Expr) -> bool {
    match condition {
        Expr::Let(_) => true,
        Expr::Binary(chain) => binds_names(&chain.left) || binds_names(&chain.right),
        _ => false,
    }
}

/// Whether only some builds have the item, such as tests.
fn is_conditional(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| attribute.path().is_ident("cfg"))
}

impl Visit<'_> for Sites {
    fn visit_item(&mut self, item: &Item) {
        match item {
            Item::Const(_) | Item::Static(_) => {}
            Item::Mod(module) if is_conditional(&module.attrs) => {}
            Item::Fn(function) if is_conditional(&function.attrs) || function.sig.constness.is_some() => {}
            _ => visit::visit_item(self, item),
        }
    }

    fn visit_impl_item_fn(&mut self, method: &syn::ImplItemFn) {
        if !is_conditional(&method.attrs) && method.sig.constness.is_none() {
            visit::visit_impl_item_fn(self, method);
        }
    }

    fn visit_stmt(&mut self, statement: &Stmt) {
        use Expr::{Assign, Binary, Call, MethodCall, Try};
        if let Stmt::Expr(Assign(_) | Binary(_) | Call(_) | MethodCall(_) | Try(_), Some(_)) = statement {
            self.0.push(("drop", statement.span().byte_range(), 0..0));
        }
        visit::visit_stmt(self, statement);
    }

    /// The last statement of a `let … else` never returns, and the code would not compile without it.
    fn visit_local_init(&mut self, init: &syn::LocalInit) {
        visit::visit_local_init(self, init);
        if let Some((_, otherwise)) = &init.diverge
            && let Expr::Block(body) = &**otherwise
            && let Some(last) = body.block.stmts.last()
        {
            self.0.retain(|(_, code, _)| *code != last.span().byte_range());
        }
    }

    fn visit_pat_guard(&mut self, pattern: &syn::PatGuard) {
        self.add_condition("negate", &pattern.guard);
        visit::visit_pat_guard(self, pattern);
    }

    fn visit_expr_if(&mut self, branch: &syn::ExprIf) {
        self.add_condition("negate", &branch.cond);
        visit::visit_expr_if(self, branch);
    }

    fn visit_expr_binary(&mut self, binary: &syn::ExprBinary) {
        match binary.op {
            BinOp::And(_) => self.add_operands("true", binary),
            BinOp::Or(_) => self.add_operands("false", binary),
            BinOp::Lt(_) | BinOp::Le(_) | BinOp::Gt(_) | BinOp::Ge(_) => {
                let operator = binary.op.span().byte_range();
                self.0.push(("boundary", binary.span().byte_range(), operator));
            }
            _ => {}
        }
        visit::visit_expr_binary(self, binary);
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut sites = Sites::default();
    sites.visit_file(&syn::parse_file(&std::io::read_to_string(std::io::stdin())?)?);
    for (kind, code, operator) in sites.0 {
        println!("{kind} {} {} {} {}", code.start, code.end, operator.start, operator.end);
    }
    Ok(())
}

#[test]
fn lists_each_kind_and_skips_bindings_constants_and_tests() {
    let source = "/// §5
        fn f() { if a && b <= c && d { g()?; return; } if let Some(x) = y && z { x += u || v; } }
        fn h() { let Some(x) = y else { stop(); }; match x { 1 if w => {} _ => {} } }
        const C: bool = 1 < 2;
        #[cfg(test)] mod tests { fn t() { g(); } }";
    let mut sites = Sites::default();
    sites.visit_file(&syn::parse_file(source).unwrap());
    let describe = |(kind, code, _): (_, Range<usize>, _)| format!("{kind} {}", &source[code]);
    assert_eq!(
        sites.0.into_iter().map(describe).collect::<Vec<_>>().join(", "),
        "negate a && b <= c && d, true d, true a, true b <= c, boundary b <= c, drop g()?;, \
         true z, drop x += u || v;, false u, false v, negate w"
    );
}
