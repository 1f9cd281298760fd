import AWSWire
import AccessPolicy
import Authorization
import EventModel
import KeyManagement
import Router
import ServiceKit

/// Key policies (spec: kms §3).
extension KeyService {
    private static let policyName: String = "default"
    private static let maximumPolicyBytes: Int = 32_768
    /// What ``checkPolicy(of:at:mayLockOut:_:)`` asks about.
    static let lockoutCheck: DeclaredAction = DeclaredAction(
        "kms:PutKeyPolicy",
        on: ["key"],
        keys: keyAttributes + [KeyCatalog.lockoutKey]
    )

    var policyOperations: [DeclaredOperation] {
        [
            managing("GetKeyPolicy", audit: .read).returning { [self] request throws(AWSError) in
                try checkPolicyName(request.call)
                let text = try key(request.address).policyText(at: request.address)
                return ["Policy": .string(text), "PolicyName": .string(Self.policyName)]
            },
            managing("ListKeyPolicies", audit: .read, decode: Self.page(defaultLimit: 100)).returning {
                $0.fields.output("PolicyNames", [Self.policyName], by: { $0 }, show: JSONValue.string)
            },
            managing("PutKeyPolicy", audit: .change("KeyId PolicyName Policy BypassPolicyLockoutSafetyCheck")) {
                (policy: $0.string("Policy", required: true, length: 1...131_072), mayLockOut: Self.mayLockOut(&$0))
            }
            .condition(KeyCatalog.lockoutKey) { "\($0.fields.mayLockOut)" }
            .run { [self] request, respond throws(AWSError) in
                try checkPolicyName(request.call)
                change(request.address, respond) { [self] key throws(AWSError) in
                    if key.policy != request.fields.policy { key.resumed = request.call.now }
                    key.policy = request.fields.policy
                    try checkPolicy(of: key, at: request.address, mayLockOut: request.fields.mayLockOut, request.access)
                }
            },
        ]
    }

    static func mayLockOut(_ input: inout ConstraintChecker) -> Bool {
        input.bool("BypassPolicyLockoutSafetyCheck") ?? false
    }

    /// Refuses a malformed policy, and one that the caller could not replace.
    func checkPolicy(of key: ManagedKey, at address: ResourceKey, mayLockOut: Bool, _ access: CallAuthorizer)
        throws(AWSError)
    {
        guard let text = key.policy else { return }
        guard text.utf8.count <= Self.maximumPolicyBytes else {
            throw AWSError(.limitExceeded, "A key policy can have at most \(Self.maximumPolicyBytes) bytes.")
        }
        do throws(PolicyError) { _ = try PolicyDocument(parsing: text) } catch {
            throw AWSError(.malformedPolicy, error.description)
        }
        for warning in router.decider.warnings(aboutPolicy: text) {
            router.notice(.doubtfulPolicy(resource: address.kmsARN, warning: warning))
        }
        guard !mayLockOut else { return }
        let proposed = catalog.resource(address, as: key)
        if let reason = access.refusal(
            of: Self.lockoutCheck.name,
            on: proposed,
            conditions: [(KeyCatalog.lockoutKey, ["false"])]
        ) {
            let text = "The new key policy will not allow you to update the key policy in the future."
            var refusal = AWSError(.malformedPolicy, text)
            refusal.reason = reason
            throw refusal
        }
    }

    private func checkPolicyName(_ call: APICall) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let name = input.string("PolicyName", length: 1...128) ?? Self.policyName
        try input.finish()
        guard name == Self.policyName else { throw AWSError(.notFound, "The only policy of a key is named default.") }
    }
}
