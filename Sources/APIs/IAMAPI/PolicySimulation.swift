import AWSWire
import AccessPolicy
import Authorization
import EventModel
import IAM
import Router
import SansIO

/// SimulatePrincipalPolicy: one result for each pair of action and resource. Stored resource policies take no part, as on AWS.
struct PolicySimulation {
    private let request: IAMRequest
    private let subject: AccessRequest.Subject
    private var standIn: Principal?
    private var assumed: SimulatedPolicies = SimulatedPolicies()
    private var context: ConditionValues = []
    private var owner: AccountID?

    static func operation(_ store: IAMStore) -> DeclaredOperation {
        IAMTarget(store, ["group", "role", "user"], find: source).showingBoundary.readLater("SimulatePrincipalPolicy") {
            request,
            source,
            respond throws(IAMError) in try PolicySimulation(request, source).run(completion: respond)
        }
    }

    private static func source(_ request: IAMRequest) throws(IAMError) -> Found<IAMIdentity> {
        let arn = try request.arn("PolicySourceArn")
        let parts = ARN(arn)?.resource.split(separator: "/").map(String.init) ?? []
        guard parts.count > 1, let kind = IAMIdentity.Kind(rawValue: parts[0]) else {
            throw IAMError(.invalidInput, "PolicySourceArn must name a user, group or role.")
        }
        return request.identity(kind, named: parts[parts.count - 1])
    }

    private init(_ request: IAMRequest, _ source: IAMIdentity) throws(IAMError) {
        self.request = request
        let (arn, account) = (request.named(try request.arn("PolicySourceArn"), in: "aws"), request.account)
        guard source.arn(in: account) == arn else { throw .missing(source.kind.rawValue, arn) }
        switch source.kind {
        case .user: subject = .principal(arn: arn, account: account)
        case .role:
            subject =
                RoleSession(
                    roleARN: arn,
                    roleID: source.id,
                    name: "simulation",
                    account: account,
                    issuedAt: request.call.now
                ).subject
        case .group:
            subject = Caller.root(of: account).subject
            standIn = .user(source.name, of: account)
            for (name, text) in request.store.policyTexts(of: source, in: account) {
                assumed.identity.append((name, try compile(text ?? "")))
            }
        }
        try readAssumptions()
        try readContext()
    }

    private mutating func readAssumptions() throws(IAMError) {
        try request.refuse("ResourceHandlingOption", "PolicyExclusionList")
        let policies = try request.read { $0.strings("PolicyInputList", length: 0...10, element: 1...32_768) } ?? []
        for (index, text) in policies.enumerated() {
            assumed.identity.append(("PolicyInputList.\(index + 1)", try compile(text)))
        }
        if let text = try request.read({ $0.strings("PermissionsBoundaryPolicyInputList", length: 0...1) })?.first {
            assumed.boundary = try compile(text)
        }
        if request.has("ResourcePolicy") {
            assumed.resource = try compile(request.text("ResourcePolicy"), as: .resource)
        }
        if request.has("ResourceOwner") {
            owner = ARN(try request.arn("ResourceOwner")).flatMap { AccountID($0.account) }
            if owner == nil { throw IAMError(.invalidInput, "ResourceOwner must name an account.") }
        }
        if request.has("CallerArn"), try request.arn("CallerArn") != request.arn("PolicySourceArn") {
            standIn = Principal(arn: try request.arn("CallerArn"))
            if standIn?.kind != .user { throw IAMError(.invalidInput, "CallerArn must name a user.") }
        }
    }

    private mutating func readContext() throws(IAMError) {
        context = try request.read { checker in
            var keys: ConditionValues = []
            let entries = checker.list("ContextEntries", length: 0...50) ?? []
            checker.objects(entries[...], of: "ContextEntries") { entry in
                let name = entry.string("ContextKeyName", required: true, length: 5...256) ?? ""
                keys.append((name, entry.strings("ContextKeyValues", length: 0...20, element: 0...2_048) ?? []))
            }
            return keys
        }
    }

    private func compile(_ text: String, as attachment: PolicyDocument.Attachment = .identity) throws(IAMError)
        -> CompiledPolicy
    {
        if let excess = PolicyDocument.excess(compiling: text, work: request.call.work) {
            throw IAMError(.invalidInput, excess + ".")
        }
        do { return CompiledPolicy(try PolicyText.parse(text, as: attachment)) } catch {
            throw IAMError(.invalidInput, error.message)
        }
    }

    private func run(completion: @escaping (JSONObject) -> Void) throws(IAMError) {
        let actions =
            try request.read { $0.strings("ActionNames", required: true, length: 1...1_000, element: 3...128) } ?? []
        let given = try request.read { $0.strings("ResourceArns", length: 0...1_000, element: 1...2_048) } ?? []
        let (resources, page) = (given.isEmpty ? ["*"] : given, try request.page())
        let total = actions.count * resources.count
        guard let start = Int(page.after ?? "0"), (0..<total).contains(start) else {
            throw IAMError(.invalidInput, "Invalid Marker.")
        }
        let end = min(total, start + page.limit)
        var results: [JSONValue] = []
        request.router.clock.inPieces(ArraySlice(start..<end), for: .account(request.account), of: 1) { index in
            guard results.isEmpty || !request.call.work.isRunningLow else { return }
            results.append(evaluate(actions[index / resources.count], on: resources[index % resources.count]))
        } then: {
            let end = start + results.count
            completion(page.output("EvaluationResults", results, continuingAfter: end < total ? String(end) : nil))
        }
    }

    private func evaluate(_ action: String, on arn: String) -> JSONValue {
        let account = assumed.resource == nil ? nil : ARN(arn).flatMap { AccountID($0.account) } ?? owner
        let resource = PolicyResource.simulated(arn, of: account ?? request.account)
        let access = AccessRequest(
            subject: subject,
            action: action,
            resource: resource,
            origin: .simulation,
            keys: context
        )
        let result = request.router.decider.simulate(access, with: assumed, as: standIn, work: request.call.work)
        let decision: JSONValue =
            switch result.decision {
            case .allow: "allowed"
            case .deny(.explicit): "explicitDeny"
            case .deny(.implicit): "implicitDeny"
            }
        var object: JSONObject = ["EvalResourceName": .string(arn)]
        object["MatchedStatements"] = .array(result.policyName.map { [.object(["SourcePolicyId": .string($0)])] } ?? [])
        object["MissingContextValues"] = JSONValue(texts: result.missingKeys)
        object["PermissionsBoundaryDecisionDetail"] = result.isAllowedByBoundary.map {
            .object(["AllowedByPermissionsBoundary": .bool($0)])
        }
        var specific = object
        object["OrganizationsDecisionDetail"] = result.isAllowedByGuardrails.map {
            .object(["AllowedByOrganizations": .bool($0)])
        }
        specific["EvalResourceDecision"] = decision
        (object["EvalActionName"], object["EvalDecision"]) = (.string(action), decision)
        if arn != "*" { object["ResourceSpecificResults"] = .array([.object(specific)]) }
        return .object(object)
    }
}
