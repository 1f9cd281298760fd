extension DenyTable {
    static func stackRows(_ scene: DenyScene) -> [DenyRow] {
        let fields = "'Name':'shop','ExpectedVersion':0,'LeaseToken':'t','LeaseSeconds':0"
        return ["PutStack", "GetStack", "ListStacks", "DeleteStack"].map { (name: String) -> DenyRow in
            let arn = name == "ListStacks" ? "*" : scene.arn("events", "stack/shop")
            return DenyRow(
                operation: "stacks:\(name)",
                action: name == "GetStack" ? "busbar:ReadStack" : "busbar:\(name)",
                resource: .init(arn: arn),
                fields: fields
            )
        }
    }
}
