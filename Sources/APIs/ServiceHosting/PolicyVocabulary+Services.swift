import AWSWire
import AccessPolicy
import Authorization
import Sessions

extension PolicyVocabulary {
    /// Actions without an operation: that of deliveries to API destinations, and those of AWS that ordinary policies have.
    private static let otherActions: [String] =
        [
            "InvokeApiDestination", "RetrieveConnectionCredentials", "AllowVendedLogDeliveryForResource",
            "CreateEndpoint",
            "DescribeEndpoint", "UpdateEndpoint", "DeleteEndpoint", "ListEndpoints",
        ].map { "events:\($0)" } + ["cloudwatch:PutMetricData", "lambda:InvokeFunctionUrl", "sts:AssumeRoot"]

    /// The actions and condition keys that the operations of these services declare.
    package init(of models: [ServiceModel]) {
        var actions: [String: [String]] = Dictionary(uniqueKeysWithValues: Self.otherActions.map { ($0, []) })
        for action in models.flatMap(\.operations.values).flatMap(\.actions)
        where action.name != DeclaredAction.ofTarget {
            actions[action.name] = Set(actions[action.name, default: []] + action.conditionKeys).sorted()
        }
        self.init(actions: actions, globalKeys: PolicyDecider.globalKeys, identityClaims: WebIdentity.conditionClaims)
        partialServices = ["cloudwatch", "iam", "kms", "lambda", "sts"]
    }
}
