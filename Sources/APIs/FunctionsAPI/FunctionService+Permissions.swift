import AWSWire
import AccessPolicy
import Authorization
import EventModel
import Functions
import Router

/// The policy of a function, statement by statement.
extension FunctionService {
    private static let policyPath: String = functionPath + "/policy"
    private static let principalKey: String = "lambda:Principal"

    private typealias Addition = Request<FunctionReference, (permission: FunctionPermission, revision: String?)>
    private typealias Removal = Request<FunctionReference, (sid: String, revision: String?)>

    var permissionOperations: [DeclaredOperation] {
        let rest = RESTBinding("GET", Self.policyPath, query: Self.qualifier)
        let getPolicy = AWSOperation("GetPolicy", on: anyFunction, audit: .read, rest: rest).returning {
            request throws(AWSError) in
            guard let policy = request.resource.policy else {
                throw AWSError(.functionNotFound, "The resource you requested does not exist.")
            }
            return ["Policy": .string(policy), "RevisionId": .string(Function.revision(of: policy))]
        }
        return [addPermission, removePermission, getPolicy]
    }

    private var addPermission: DeclaredOperation {
        let fields: AuditMembers = """
            FunctionName Qualifier StatementId Action Principal SourceArn SourceAccount PrincipalOrgID RevisionId \
            -EventSourceToken
            """
        return AWSOperation(
            "AddPermission",
            on: anyFunction,
            audit: .change(fields, name: "AddPermission20150331v2"),
            rest: RESTBinding("POST", Self.policyPath, query: Self.qualifier, status: 201)
        ) { input -> (permission: FunctionPermission, revision: String?) in
            var permission = FunctionPermission(
                sid: input.string("StatementId", required: true, length: 1...100, pattern: .functionStatement) ?? "",
                action: input.string("Action", required: true, pattern: .functionAction) ?? "",
                principal: input.string("Principal", required: true) ?? ""
            )
            permission.sourceARN = input.string("SourceArn", pattern: .sourceARN)
            permission.sourceAccount = input.string("SourceAccount", pattern: .account)
            permission.organization = input.string("PrincipalOrgID", length: 12...34)
            return (permission, input.string("RevisionId"))
        }
        .conditions(
            [Self.principalKey],
            aliases: { Self.spellings(of: $0.fields.permission.principal, $0.address) },
            { [(Self.principalKey, [$0.fields.permission.principal])] }
        )
        .run(add)
    }

    private var removePermission: DeclaredOperation {
        let query = Self.qualifier + [WireMember("RevisionId")]
        return AWSOperation(
            "RemovePermission",
            on: anyFunction,
            audit: .change("FunctionName Qualifier StatementId RevisionId", name: "RemovePermission20150331v2"),
            rest: RESTBinding("DELETE", Self.policyPath + "/{StatementId}", query: query, status: 204)
        ) { (sid: $0.string("StatementId", required: true, length: 1...100) ?? "", revision: $0.string("RevisionId")) }
        .conditions(
            [],
            aliases: { request in Self.principal(request).map { Self.spellings(of: $0, request.address) } ?? [] },
            { _ in [] }
        )
        .costlyConditions([Self.principalKey]) { [router] request throws(AWSError) in
            guard !router.context.isRemote(request.resource.account) else {
                let text = "Your policies use \(Self.principalKey), which is unknown for a statement in another cell."
                throw AWSError(.functionAccessDenied, text)
            }
            return Self.principal(request).map { [(Self.principalKey, [$0])] } ?? []
        }
        .run(remove)
    }

    /// The principal of the statement to remove, with an account as its ID; nil if there is no such statement.
    private static func principal(_ request: Removal) -> String? {
        let policy = request.resource.policy.flatMap { PolicyTree(stored: $0) }
        let statement = policy?.statements.first { $0.object?["Sid"] == .string(request.fields.sid) }
        let element = statement?.object?["Principal"]
        guard let name = element?.string ?? element?.object?.members.first?.value.string else { return nil }
        return ARN(name).flatMap { $0.resource == "root" ? $0.account : nil } ?? name
    }

    /// The other names of a principal, so that a Deny holds however either is written.
    private static func spellings(of principal: String, _ reference: FunctionReference) -> ConditionValues {
        var names = [principal]
        if let arn = ARN(AccountID(principal) == nil ? principal : "arn:aws:iam::\(principal):root") {
            let partitions = ["aws", ARN.partition(of: reference.function.region)]
            names += partitions.map { "arn:\($0):iam::\(arn.account):\(arn.resource)" }
            if arn.resource == "root" { names.append(arn.account) }
        } else {
            names.append(principal.lowercased())
        }
        return [(principalKey, names)]
    }

    private func add(_ request: Addition, _ answer: @escaping Respond) throws(AWSError) {
        let (call, reference, (permission, revision)) = (request.call, request.address, request.fields)
        // Without its condition, the statement would allow more than its author wants.
        for name in ["EventSourceToken", "FunctionUrlAuthType", "InvokedViaFunctionUrl"] where call.input[name] != nil {
            throw AWSError(.functionParameter, "Busbar does not support \(name): it has no function URLs.")
        }
        guard reference.qualifier != "$LATEST" else {
            throw AWSError(.functionParameter, "We currently do not support adding policies for $LATEST.")
        }
        guard !router.catalog.state.lacksQualifier(of: reference) else { throw .missingFunction(reference) }
        guard permission.hasKnownPrincipal else {
            throw AWSError(
                .functionParameter,
                "The provided principal was invalid. Please check the principal and try again."
            )
        }
        functions.addPermission(permission, to: reference, revision: revision) { [router] result in
            let statement = JSONValue.object(permission.statement(on: reference)).text
            if case .success = result {
                for warning in router.decider.warnings(aboutPolicy: #"{"Statement":[\#(statement)]}"#) {
                    router.notice(.doubtfulPolicy(resource: reference.function.arn, warning: warning))
                }
            }
            answer(
                result.map { _ in ["Statement": .string(statement)] }
                    .mapError { AWSError($0, reference, statement: permission.sid) }
            )
        }
    }

    private func remove(_ request: Removal, _ answer: @escaping Respond) throws(AWSError) {
        let (reference, (sid, revision), policy) = (request.address, request.fields, request.resource.policy)
        guard let function = functions.function(reference.function) else {
            throw AWSError(.functionNotFound, "No policy found for: \(reference.function.arn)")
        }
        // The policies have not seen the principal of a statement that is still being added.
        guard Self.principal(request) != nil else {
            guard functions.matches(revision, reference, of: function) else {
                throw AWSError(.otherRevision, reference)
            }
            throw AWSError(policy == nil ? .noPolicy : .noSuchStatement, reference, statement: sid)
        }
        functions.removePermission(sid, from: reference, revision: revision) { result in
            answer(result.map { _ in nil }.mapError { AWSError($0, reference, statement: sid) })
        }
    }
}

extension FunctionPermission {
    /// Whether the principal is everybody, an account, a principal's ARN or a service.
    fileprivate var hasKnownPrincipal: Bool {
        if principal == "*" || AccountID(principal) != nil { return true }
        if principal.hasPrefix("arn:") { return ARN(principal)?.service == "iam" }
        return principal.contains(".") && principal.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    }
}
