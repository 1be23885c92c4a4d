//! The two macros that join parts: [`node!`] into a struct, [`parts!`] into any value.

/// Declares a struct, and `fn parts()`, which describes and reads it.
///
/// ```text
/// node! {
///     /// The struct's documentation.
///     pub struct Process(parameters of `parts`, if any) in Scope {
///         /// The documentation of the field, and the text in the reference.
///         field: Type = part,
///         /// An optional child node whose content becomes fields of this struct.
///         "stop" {
///             /// As above.
///             stop_signal: Type = part,
///         }
///         /// Rows of the reference without a field.
///         ..part,
///     }
/// }
/// ```
macro_rules! node {
    (
        $(#[$meta:meta])*
        $vis:vis struct $name:ident $(($($param:ident: $param_type:ty),*))? in $scope:ty { $($items:tt)* }
    ) => {
        node! { @item $scope, [$(#[$meta])* $vis $name ($($($param: $param_type),*)?)] [] [] $($items)* }
    };
    // Each rule `@item` takes the next item, and adds to two lists: the struct's fields, and the parts that read them.
    (
        @item $scope:ty, $head:tt [$($fields:tt)*] [$($parts:tt)*]
        $(#[doc = $doc:literal])* $field:ident: $type:ty = $part:expr, $($rest:tt)*
    ) => {
        node! {
            @item $scope, $head
            [$($fields)* $(#[doc = $doc])* $field: $type,]
            [$($parts)* $field, $field = $crate::config::read::Part::<$type, $scope>::about($part, concat!($($doc),*));]
            $($rest)*
        }
    };
    (
        @item $scope:ty, $head:tt [$($fields:tt)*] [$($parts:tt)*]
        $(#[doc = $about:literal])* $word:literal {
            $($(#[doc = $doc:literal])* $field:ident: $type:ty = $part:expr,)*
        }
        $($rest:tt)*
    ) => {
        node! {
            @item $scope, $head
            [$($fields)* $(#[doc = concat!("In `", $word, "`.")] $(#[doc = $doc])* $field: $type,)*]
            [$($parts)* inner, ($($field,)*) = $crate::config::read::child($word, $crate::config::read::parts! {
                @join ($($field,)*);
                $($field, $field = $crate::config::read::Part::<$type, $scope>::about($part, concat!($($doc),*));)*
            }).about(concat!($($about),*)).or_defaults();]
            $($rest)*
        }
    };
    (@item $scope:ty, $head:tt $fields:tt [$($parts:tt)*] $(#[doc = $doc:literal])* ..$part:expr, $($rest:tt)*) => {
        node! {
            @item $scope, $head $fields
            [$($parts)* rows, () = $crate::config::read::Part::<(), $scope>::about($part, concat!($($doc),*));]
            $($rest)*
        }
    };
    (
        @item $scope:ty, [$(#[$meta:meta])* $vis:vis $name:ident $params:tt]
        [$($(#[$doc:meta])* $field:ident: $type:ty,)*] [$($parts:tt)*]
    ) => {
        $(#[$meta])*
        $vis struct $name {
            $($(#[$doc])* $vis $field: $type,)*
        }

        impl $name {
            pub(crate) fn parts $params -> $crate::config::read::Part<Self, $scope> {
                $crate::config::read::parts! { @join Self { $($field),* }; $($parts)* }
            }
        }
    };
}

/// Joins parts into a value that is no struct of its own, such as a variant of an enum.
///
/// ```text
/// parts! {
///     /// The text in the reference.
///     setting = part,
///     => Hook::Restore { setting }
/// }
/// ```
macro_rules! parts {
    ($($(#[doc = $doc:literal])* $name:ident = $part:expr,)* => $value:expr) => {
        $crate::config::read::parts! { @join $value; $($name, $name = $part.about(concat!($($doc),*));)* }
    };
    (@join $value:expr; $($name:ident, $pattern:pat = $part:expr;)*) => {{
        let ($($name,)*) = ($($part,)*);
        let table = $crate::config::read::Spec::join([$(&$name.table),*]);
        $crate::config::read::Part::new(table, move |node, scope| {
            // All parts are read before a mistake in one of them ends the function.
            let ($($name,)*) = ($($name.read(node, scope),)*);
            let ($($pattern,)*) = ($($name?,)*);
            Some($value)
        })
    }};
}

pub(crate) use {node, parts};
