import AWSWire
import AccessPolicy
import Authorization
import BusFeeds
import EventModel
import RetainedBuses
import Router
import SansIO
import ServiceKit

/// The operations on the policy of a bus (spec: retained-buses §7). Without RAM, a bus has only the policy `default`.
struct PolicyOperations {
    private typealias Naming = (name: String?, revision: String?)

    private static let name: String = "default"
    private static let sharingName: String = "AWS_RAM"
    private static let noPolicy: String = "NO_POLICY"
    private static let maximumBytes: Int = 20_480

    let scope: RetainedScope

    var all: [DeclaredOperation] {
        let bus: Resolver<RetainedBusARN> = scope.ownBus("ResourceArn", isForPolicy: true)
        let audit: AuditRule = .change("ResourceArn PolicyName PolicyDocument ExpectedRevisionId RevisionId")
        return [
            AWSOperation("PutResourcePolicy", on: bus, audit: audit) {
                (naming: Self.naming(&$0), text: $0.string("PolicyDocument", required: true, length: 1...389_120) ?? "")
            }
            .run(put),
            AWSOperation("DeleteResourcePolicy", on: bus, audit: audit, decode: Self.naming).run(delete),
            AWSOperation("GetResourcePolicy", on: bus, audit: .read, decode: Self.policyName).returning(get),
            AWSOperation("ListResourcePolicies", on: bus, audit: .read) { input throws(AWSError) in
                try Page(&input, RetainedScope.pages)
            }
            .returning { request throws(AWSError) in
                let revision: String? = try scope.existing(request.address).policyRevision
                return request.fields.output("PolicySummaries", [Self.name]) { name in
                    revision.map { ["PolicyName": .string(name), "RevisionId": .string($0)] }
                }
            },
        ]
    }

    private static func policyName(_ input: inout ConstraintChecker) -> String? {
        input.string("PolicyName", length: 1...128, pattern: .policyName)
    }

    private static func naming(_ input: inout ConstraintChecker) -> Naming {
        (policyName(&input), input.string("ExpectedRevisionId", length: 1...256))
    }

    private static func expectation(_ naming: Naming) throws(AWSError) -> RetainedBusCatalog.ExpectedPolicy {
        guard naming.name != sharingName else {
            throw AWSError(
                .accessDenied,
                "Only RAM writes the policy \(sharingName), and Busbar has no RAM. Use \(name)."
            )
        }
        guard naming.name ?? name == name else { throw .validation("PolicyName must be \(name).") }
        return naming.revision.map { $0 == noPolicy ? .absent : .revision($0) } ?? .any
    }

    private func put(_ request: Request<RetainedBusARN, (naming: Naming, text: String)>, _ respond: @escaping Respond)
        throws(AWSError)
    {
        let (bus, text): (RetainedBusARN, String) = (request.address, request.fields.text)
        let expected: RetainedBusCatalog.ExpectedPolicy = try Self.expectation(request.fields.naming)
        _ = try scope.existing(bus)
        try Self.check(text, for: bus, work: request.call.work)
        scope.buses.setPolicy(text, of: bus, expecting: expected) { [router = scope.router] result in
            guard case .success(let record) = result else {
                return respond(result.map { _ in nil }.mapError(AWSError.init(fault:)))
            }
            for warning in router.decider.warnings(aboutPolicy: text) {
                router.notice(.doubtfulPolicy(resource: bus.description, warning: warning))
            }
            respond(.success(Self.summary(of: record)))
        }
    }

    private static func check(_ text: String, for bus: RetainedBusARN, work: WorkBudget) throws(AWSError) {
        guard text.utf8.count <= maximumBytes else {
            throw AWSError(.policyLengthExceeded, "The policy is longer than \(maximumBytes) bytes.")
        }
        work.charge(PolicyWeight(text).steps)
        let document: PolicyDocument
        do throws(PolicyError) { document = try PolicyDocument(parsing: text) } catch {
            throw .validation("This policy is not valid: \(error)")
        }
        if let other = document.foreignResource(bus: bus.arn),
            ![":subscriber/", ":event-sourcev2/"].contains(where: { other.contains($0) })
        {
            throw .validation("The resource \(other) of the policy does not match the bus, \(bus).")
        }
        for (index, limit) in CompiledPolicy(document).limits {
            do throws(FeedRefusal) { try limit.validate(work: work) } catch {
                throw .validation("Statement \(index + 1) of the policy cannot limit subscribers: \(error.message)")
            }
        }
        guard !document.statements.contains(where: \.isPublic) else {
            let remedy: String = "Name the principals, or add a condition such as aws:PrincipalOrgID."
            throw AWSError(.publicPolicy, "The policy would grant public access. \(remedy)")
        }
    }

    private func delete(_ request: Request<RetainedBusARN, Naming>, _ respond: @escaping Respond) throws(AWSError) {
        let expected: RetainedBusCatalog.ExpectedPolicy = try Self.expectation(request.fields)
        guard expected != .absent else { throw .validation("\(Self.noPolicy) is not valid for a deletion.") }
        var output: JSONObject = [:]
        output.put("RevisionId", try scope.existing(request.address).policyRevision)
        scope.buses.setPolicy(nil, of: request.address, expecting: expected) { [output] result in
            respond(result.map { _ in output }.mapError(AWSError.init(fault:)))
        }
    }

    private func get(_ request: Request<RetainedBusARN, String?>) throws(AWSError) -> JSONObject? {
        let name: String = request.fields ?? Self.name
        guard [Self.name, Self.sharingName].contains(name) else {
            throw .validation("PolicyName must be \(Self.name).")
        }
        let record: RetainedBusRecord = try scope.existing(request.address)
        guard name == Self.name, let text = record.policy else {
            throw AWSError(.resourceNotFound, "Event bus \(record.arn.name) has no policy \(name).")
        }
        var output: JSONObject = Self.summary(of: record)
        output.put("PolicyDocument", text)
        return output
    }

    private static func summary(of record: RetainedBusRecord) -> JSONObject {
        var output: JSONObject = ["ResourceArn": .string(record.arn.description), "PolicyName": .string(name)]
        output.put("RevisionId", record.policyRevision)
        return output
    }
}
