import TemplateTree

/// What a template is bound to: the stack, the user's parameters, and the exports of other stacks.
package struct StackInputs: Sendable {
    package struct Value: Sendable {
        package var name: String
        package var text: String

        package init(name: String, text: String) {
            self.name = name
            self.text = text
        }
    }

    package var partition: String
    package var region: String
    package var account: String
    package var stackName: String
    package var stackID: String
    /// Also the values of dynamic references, under names such as `ssm:/orders/url`.
    package var parameters: [Value]
    package var exports: [Value]
    /// Removes what the user skips from the properties of a resource. Those parts are not evaluated, so they need no export and no
    /// value of a dynamic reference. They stay in `TemplateResource.properties`, and the caller must remove them in the same way.
    package var withoutSkipped:
        (@Sendable (_ properties: TemplateNode, _ logicalID: String, _ type: String) -> TemplateNode)?

    package init(
        partition: String,
        region: String,
        account: String,
        stackName: String,
        stackID: String,
        parameters: [Value] = [],
        exports: [Value] = []
    ) {
        self.partition = partition
        self.region = region
        self.account = account
        self.stackName = stackName
        self.stackID = stackID
        self.parameters = parameters
        self.exports = exports
    }
}
