import AWSWire
import Authorization
import EventModel
import KeyManagement
import Router
import ServiceHosting
import ServiceKit
import SigV4
import StorePorts

/// The `kms` service, for symmetric keys (spec: kms §1).
package final class KeyService: APIService {
    typealias Respond = (APIResult) -> Void
    typealias Body = (APICall, @escaping Respond) throws(AWSError) -> Void

    package static var registration: ServiceRegistration {
        ServiceRegistration(outline, install: { $0.installKeys() }, api: { KeyService($0.router) })
    }

    private static var outline: ServiceModel {
        ServiceModel(
            name: "kms",
            protocols: [.json(version: "1.1", targetPrefix: "TrentService")],
            signatureDialect: .json
        )
    }

    let router: EventRouter
    let catalog: KeyCatalog
    let decider: any AccessDecider

    private init(_ router: EventRouter) {
        self.router = router
        catalog = router.keys
        decider = router.decider
    }

    package var model: ServiceModel {
        let bodies: [String: Body] = [
            "CreateKey": createKey, "DescribeKey": describeKey, "ListKeys": listKeys,
            "EnableKey": enableKey, "DisableKey": disableKey, "UpdateKeyDescription": updateDescription,
            "ScheduleKeyDeletion": scheduleDeletion, "CancelKeyDeletion": cancelDeletion,
            "GetKeyPolicy": getPolicy, "PutKeyPolicy": putPolicy, "ListKeyPolicies": listPolicies,
            "TagResource": tag, "UntagResource": untag, "ListResourceTags": listTags,
            "EnableKeyRotation": enableRotation, "DisableKeyRotation": disableRotation,
            "GetKeyRotationStatus": rotationStatus, "RotateKeyOnDemand": rotateOnDemand,
            "CreateAlias": createAlias, "UpdateAlias": updateAlias, "DeleteAlias": deleteAlias,
            "ListAliases": listAliases,
            "Encrypt": encrypt, "Decrypt": decrypt, "ReEncrypt": reEncrypt, "GenerateDataKey": generateDataKey,
            "GenerateDataKeyWithoutPlaintext": generateWrappedDataKey,
        ]
        let withGrants = [
            "DescribeKey", "Encrypt", "Decrypt", "ReEncrypt", "GenerateDataKey", "GenerateDataKeyWithoutPlaintext",
        ]
        return Self.outline.serving(
            bodies.mapValues { ServiceOperation(throwing: $0) },
            audit: AuditRule.keys,
            ignoring: [IgnoredField("GrantTokens", of: withGrants, "there are no grants, so only policies decide")]
        )
    }

    func authorize(
        _ call: APICall,
        _ action: String,
        on resource: PolicyResource,
        context: ConditionValues = []
    ) throws(AWSError) {
        var request = AccessRequest(
            subject: call.caller.subject,
            action: "kms:\(action)",
            resource: resource,
            context: context + call.conditionContext
        )
        // Names that differ only in case share a condition key, and must not hide each other.
        request.contextAliases += context
        if case .denied(let text) = decider.decide(request) { throw AWSError(.accessDenied, text) }
    }

    /// The key or alias that a field names.
    func name(in field: String, _ call: APICall) throws(AWSError) -> ResourceKey {
        var input = ConstraintChecker(call.input)
        let text = input.string(field, required: true, length: 1...2_048) ?? ""
        try input.finish()
        guard let name = ResourceKey(keyIdentifier: text, account: call.caller.account, region: call.region) else {
            throw AWSError(.invalidARN, "\(text) is not the ARN of a key or an alias.")
        }
        guard name.region == call.region else { throw AWSError(.notFound, "Invalid arn \(name.region)") }
        return name
    }

    /// The key of a name, if the caller may do an action with it. A denied caller does not learn whether it exists.
    func key(
        _ name: ResourceKey,
        for action: String,
        _ call: APICall,
        context: ConditionValues = []
    ) throws(AWSError) -> (address: ResourceKey, key: ManagedKey) {
        let address = catalog.target(of: name) ?? name
        let alias: ConditionValues = name.isAlias ? [("kms:RequestAlias", ["alias/\(name.name)"])] : []
        try authorize(call, action, on: catalog.resource(address), context: context + alias)
        guard let key = catalog[address] else {
            throw address.isAlias ? .noSuchAlias(address.kmsARN) : .noSuchKey(address.kmsARN)
        }
        return (address, key)
    }

    /// The same for operations that manage a key. They take no alias, and no key of another account.
    func ownKey(
        for action: String,
        _ call: APICall,
        field: String = "KeyId",
        context: ConditionValues = []
    ) throws(AWSError) -> (address: ResourceKey, key: ManagedKey) {
        let name = try name(in: field, call)
        guard !name.isAlias else { throw AWSError(.invalidARN, "Key Aliases are not supported for this operation.") }
        guard name.account == call.caller.account else {
            throw AWSError(.accessDenied, "Only account \(name.account) can call \(action) for \(name.kmsARN).")
        }
        return try key(name, for: action, call, context: context)
    }

    /// Edits a key as it is after all earlier changes, and responds when that is durable.
    func change(
        _ address: ResourceKey,
        _ respond: @escaping Respond,
        output: JSONObject? = nil,
        _ edit: @escaping (inout ManagedKey) throws(AWSError) -> Void
    ) {
        catalog.keys.put(address) { current throws(AWSError) in
            guard var key = current else { throw .noSuchKey(address.kmsARN) }
            try edit(&key)
            return key
        } completion: {
            respond($0.map { _ in output })
        }
    }

    /// Refuses fields for features that Busbar does not have.
    func refuse(_ fields: [String], in call: APICall) throws(AWSError) {
        for field in fields {
            guard let value = call.input[field], !value.isNull, value.bool != false, value.array?.isEmpty != true
            else { continue }
            throw AWSError(.unsupported, "Busbar does not support \(field).")
        }
    }
}

extension ManagedKey {
    func requireEnabled(_ address: ResourceKey) throws(AWSError) {
        if let reason = state.fault { throw AWSError(kms: KeyFault(address.kmsARN, reason)) }
    }

    func requireNoDeletion(_ address: ResourceKey) throws(AWSError) {
        if state.deletionDate != nil { try requireEnabled(address) }
    }
}
