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
        let declared: [[DeclaredAction]] = models.flatMap { $0.operations.values.map { $0.actions } }
        // Some operations also ask about the actions of external services, of which only a few are known here.
        let served: Set<String> = Set(declared.compactMap { $0.first.map { Self.service(of: $0.name) } })
        for action in declared.joined() {
            let service: String = Self.service(of: action.name)
            guard served.contains(service) else { continue }
            actions[action.name, default: []] += action.conditionKeys
            // Other services use keys on behalf of their callers.
            if service == "kms" { actions[action.name, default: []] += ["kms:CallerAccount", "kms:ViaService"] }
        }
        self.init(actions: actions, globalKeys: PolicyDecider.globalKeys, identityClaims: WebIdentity.conditionClaims)
        partialServices = ["cloudwatch", "iam", "kms", "lambda", "organizations", "sts"]
    }
}
