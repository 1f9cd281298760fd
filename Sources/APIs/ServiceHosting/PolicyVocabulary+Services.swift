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
        let operations = models.flatMap(\.operations.values)
        let service = { (action: DeclaredAction) in action.name.prefix { $0 != ":" } }
        // Some operations also ask about the actions of external services, of which only a few are known here.
        let served = Set(operations.compactMap(\.actions.first).map(service))
        for action in operations.flatMap(\.actions) where served.contains(service(action)) {
            // Other services use keys on behalf of their callers.
            let keys = action.conditionKeys + (service(action) == "kms" ? ["kms:CallerAccount", "kms:ViaService"] : [])
            actions[action.name] = Set(actions[action.name, default: []] + keys).sorted()
        }
        self.init(actions: actions, globalKeys: PolicyDecider.globalKeys, identityClaims: WebIdentity.conditionClaims)
        partialServices = ["cloudwatch", "iam", "kms", "lambda", "organizations", "sts"]
    }
}
