extension StackTemplate {
    /// Whether a parameter's name stands for a dynamic reference, as `ssm:/orders/bus` does. Every template accepts those.
    package static func isReference(_ name: String) -> Bool { DynamicReference.isName(name) }
}
