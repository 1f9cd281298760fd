import AWSWire
import Authorization
import EventModel
import Logs
import Router
import SansIO
import ServiceHosting
import ServiceKit

/// Resource policies (spec: logs §4).
extension LogService {
    private typealias Named = (name: String, isOfResource: Bool)

    private var policies: ResourceTable<LogPolicy> { logs.access.policies }

    var policyOperations: [DeclaredOperation] {
        [
            AWSOperation("PutResourcePolicy", on: .account, audit: .change("policyName policyDocument")) {
                (Self.named(&$0), $0.string("policyDocument", required: true, length: 1...51_200) ?? "")
            }.run(putPolicy),
            AWSOperation("DeleteResourcePolicy", on: .account, audit: .change("policyName"), decode: Self.named)
                .run { [policies] request, respond throws(AWSError) in
                    policies.delete(try Self.key(request.fields, request.call)) {
                        (result: Result<LogPolicy, AWSError>) in
                        respond(result.map { _ in nil })
                    }
                },
            AWSOperation("DescribeResourcePolicies", on: .account, audit: .read) { input throws(AWSError) in
                let scope = input.string("policyScope", oneOf: ["ACCOUNT", "RESOURCE"])
                return (try Page(&input, Self.pages), input.string("resourceArn") != nil || scope == "RESOURCE")
            }.returning { [policies] (request: Request<AccountID, (page: Page, isOfResource: Bool)>) in
                let names =
                    request.fields.isOfResource ? [] : policies.names(of: request.address, region: request.call.region)
                return request.fields.page.output("resourcePolicies", names) { name in
                    policies[request.call.key(LogPolicy.kind, name)].map { Self.output($0, name) }
                }
            },
        ]
    }

    private static func named(_ input: inout ConstraintChecker) -> Named {
        let isOfResource = [input.string("resourceArn"), input.string("expectedRevisionId")].contains { $0 != nil }
        return (input.string("policyName", required: !isOfResource, length: 1...256) ?? "", isOfResource)
    }

    private static func key(_ named: Named, _ call: APICall) throws(AWSError) -> ResourceKey {
        guard !named.isOfResource else {
            throw .invalid(
                "Busbar does not support resourceArn and expectedRevisionId. Give the policy a policyName, and name the "
                    + "log group in its Resource."
            )
        }
        return call.key(LogPolicy.kind, named.name)
    }

    private static func output(_ policy: LogPolicy, _ name: String) -> JSONObject {
        [
            "policyName": .string(name), "policyDocument": .string(policy.document ?? ""),
            "lastUpdatedTime": .integer(policy.updated.milliseconds), "policyScope": "ACCOUNT",
        ]
    }

    func check(policy text: String, _ call: APICall) throws(AWSError) {
        if let fault = router.decider.fault(inPolicy: text, work: call.work) {
            throw .validation("The policy is not valid: \(fault)")
        }
        for warning in router.decider.warnings(aboutPolicy: text) {
            router.notice(
                .doubtfulPolicy(resource: "a policy of logs in account \(call.caller.account)", warning: warning)
            )
        }
    }

    private func putPolicy(_ request: Request<AccountID, (Named, String)>, respond: @escaping Respond) throws(AWSError)
    {
        let (key, document) = (try Self.key(request.fields.0, request.call), request.fields.1)
        try check(policy: document, request.call)
        let policy = LogPolicy(document: document, updated: request.call.now)
        policies.put(key) { _ throws(AWSError) in
            policy
        } completion: {
            respond($0.map { ["resourcePolicy": .object(Self.output($0, key.name))] })
        }
    }
}
