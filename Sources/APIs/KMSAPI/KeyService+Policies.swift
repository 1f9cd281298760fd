import AWSWire
import AccessPolicy
import Authorization
import EventModel
import KeyManagement
import SansIO
import ServiceHosting
import ServiceKit

/// Key policies (spec: kms §3).
extension KeyService {
    private static let policyName: String = "default"
    private static let maximumPolicyBytes: Int = 32_768

    func getPolicy(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let (address, key) = try ownKey(for: "GetKeyPolicy", call)
        try checkPolicyName(call)
        respond(.success(["Policy": .string(key.policyText(at: address)), "PolicyName": .string(Self.policyName)]))
    }

    func listPolicies(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let page = try KeyPage(call, defaultLimit: 100)
        _ = try ownKey(for: "ListKeyPolicies", call)
        respond(.success(page.output("PolicyNames", [Self.policyName], item: JSONValue.string)))
    }

    func putPolicy(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let policy = input.string("Policy", required: true, length: 1...131_072)
        let mayLockOut = input.bool("BypassPolicyLockoutSafetyCheck") ?? false
        try input.finish()
        let address = try ownKey(for: "PutKeyPolicy", call, context: Self.lockoutContext(mayLockOut)).address
        try checkPolicyName(call)
        change(address, respond) { [self] key throws(AWSError) in
            if key.policy != policy { key.resumed = call.now }
            key.policy = policy
            try checkPolicy(of: key, at: address, mayLockOut: mayLockOut, call)
        }
    }

    static func lockoutContext(_ mayLockOut: Bool) -> ConditionValues {
        [("kms:BypassPolicyLockoutSafetyCheck", ["\(mayLockOut)"])]
    }

    /// Refuses a malformed policy, and one that the caller could not replace.
    func checkPolicy(of key: ManagedKey, at address: ResourceKey, mayLockOut: Bool, _ call: APICall) throws(AWSError) {
        guard let text = key.policy else { return }
        guard text.utf8.count <= Self.maximumPolicyBytes else {
            throw AWSError(.limitExceeded, "A key policy can have at most \(Self.maximumPolicyBytes) bytes.")
        }
        do throws(PolicyError) { _ = try PolicyDocument(parsing: text) } catch {
            throw AWSError(.malformedPolicy, error.description)
        }
        guard !mayLockOut else { return }
        do throws(AWSError) {
            try authorize(
                call,
                "PutKeyPolicy",
                on: catalog.resource(address, as: key),
                context: Self.lockoutContext(false)
            )
        } catch {
            let text = "The new key policy will not allow you to update the key policy in the future."
            var refusal = AWSError(.malformedPolicy, text)
            refusal.reason = error.message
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
