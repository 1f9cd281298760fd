import AWSWire
import Authorization
import EventModel
import KeyManagement
import Router
import ServiceKit
import SigV4
import StorePorts

/// The `kms` service, for symmetric keys (spec: kms §1).
package final class KeyService: APIService {
    typealias KeyOperation<Fields> = AWSOperation<ResourceKey, Fields>

    /// The condition keys that describe a key.
    static let keyAttributes: [String] = ManagedKey.conditionKeys.map(\.key) + ["kms:ResourceAliases"]
    /// The same for a key that an alias may name.
    static let aliasedKeyAttributes: [String] = keyAttributes + ["kms:RequestAlias"]

    package static var outline: ServiceModel {
        ServiceModel(
            name: "kms",
            protocols: [.json(version: "1.1", targetPrefix: "TrentService")],
            signatureDialect: .json
        )
    }

    let router: EventRouter
    let catalog: KeyCatalog

    package init(_ router: EventRouter) {
        self.router = router
        catalog = router.keys
    }

    package var model: ServiceModel {
        let part: NamedOperation = Self.outline.part(reEncryptSource, decider: router.decider)
        let groups = [
            keyOperations, policyOperations, tagOperations, rotationOperations, aliasOperations,
            cryptography(reEncryptingFrom: part.operation.run),
        ]
        var model: ServiceModel = Self.outline.serving(groups.flatMap { $0 }, decider: router.decider)
        model.parts = [part]
        return model
    }

    /// Declares an operation that manages the key in `KeyId`.
    func managing<Fields>(
        _ name: String,
        audit: AuditRule = .change("KeyId"),
        decode: @escaping (inout ConstraintChecker) throws(AWSError) -> Fields = { (_: inout ConstraintChecker) in () }
    ) -> KeyOperation<Fields> {
        let resolver = Resolver(["key"], keys: Self.keyAttributes) { [self] call throws(AWSError) in
            try ownKey(in: "KeyId", for: name, call)
        }
        return KeyOperation(name, on: resolver, audit: audit, decode: decode)
            .checking { [self] request throws(AWSError) in try key(request.address) }
    }

    /// The key that a field names, also by an alias or in another account.
    func anyKey(in field: String) -> Resolver<ResourceKey> {
        Resolver(["key"], keys: Self.aliasedKeyAttributes) { [self] call throws(AWSError) in
            catalog.resolve(try name(in: field, call))
        }
    }

    /// Reads the page of a list.
    static func page(defaultLimit: Int) -> (inout ConstraintChecker) throws(AWSError) -> Page {
        let dialect = PageDialect {
            ($0.limits, $0.defaultLimit, $0.tokenLength) = (1...1_000, defaultLimit, 1...1_024)
            ($0.tokenField, $0.nextField, $0.truncatedField) = ("Marker", "NextMarker", "Truncated")
            $0.foreignToken = AWSError(.invalidMarker, "The marker was not issued by this service.")
        }
        return { input throws(AWSError) in try Page(&input, dialect) }
    }

    /// The fields of ListKeys. No keys are shared through RAM, so only the caller's own can be listed.
    static func keyListing(_ input: inout ConstraintChecker) throws(AWSError) -> (page: Page, hasOwn: Bool) {
        let owners: [String] = input.strings("ResourceOwners", length: 1...2) ?? ["SELF"]
        guard owners.allSatisfy({ $0 == "SELF" || $0 == "OTHER_ACCOUNTS_VIA_RAM" }) else {
            throw .validation("ResourceOwners can have only SELF and OTHER_ACCOUNTS_VIA_RAM.")
        }
        return (try page(defaultLimit: 100)(&input), owners.contains("SELF"))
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

    /// Call it only after authorization, so that a denied caller does not learn whether the key exists.
    @discardableResult
    func key(_ address: ResourceKey) throws(AWSError) -> ManagedKey {
        guard let key = catalog[address] else {
            throw address.isAlias ? .noSuchAlias(address.kmsARN) : .noSuchKey(address.kmsARN)
        }
        return key
    }

    /// The key of an operation that manages it. Those take no alias, and no key of another account.
    func ownKey(in field: String, for action: String, _ call: APICall) throws(AWSError) -> Resolved<ResourceKey> {
        let name = try name(in: field, call)
        guard !name.isAlias else { throw AWSError(.invalidARN, "Key Aliases are not supported for this operation.") }
        guard name.account == call.caller.account else {
            throw AWSError(.accessDenied, "Only account \(name.account) can call \(action) for \(name.kmsARN).")
        }
        return catalog.resolve(name)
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

extension IgnoredField {
    static let grantTokens: IgnoredField = IgnoredField("GrantTokens", "there are no grants, so only policies decide")
}

extension ManagedKey {
    func requireEnabled(_ address: ResourceKey) throws(AWSError) {
        if let reason = state.fault { throw AWSError(kms: KeyFault(address.kmsARN, reason)) }
    }

    func requireNoDeletion(_ address: ResourceKey) throws(AWSError) {
        if state.deletionDate != nil { try requireEnabled(address) }
    }
}
