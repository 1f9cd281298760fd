import Authorization
import EventModel
import SansIO

/// Takes the result of an operation, exactly once.
package typealias Respond = (APIResult) -> Void

/// A decoded call with its resolved resource. Only the pipeline makes one, and a handler gets it only if the policies allow it.
package struct Request<Address: Sendable, Fields> {
    package let call: APICall
    /// What the handler acts on.
    package let address: Address
    /// The same as policies see it.
    package let resource: PolicyResource
    package let fields: Fields
    fileprivate let policies: OperationPolicies

    /// Asks about the further actions that the operation declares.
    package var access: CallAuthorizer { CallAuthorizer(call, policies) }

    /// Whether a second resource of this account needs a routed call: another cell may host it, or it is suspended.
    package func isOutOfReach(_ account: AccountID) -> Bool { policies.routing.isOutOfReach(account) }
}

/// Everything that there is to say about an operation (architecture §13), and the pipeline that runs it.
///
/// The pipeline admits the call within its limits, decodes the fields, resolves the resource, asks the policies about the operation's action, makes the further checks
/// in the order of their declaration, and only then runs the handler. A call for a resource of another cell leaves it once the
/// resource is resolved, and passes the whole pipeline there (decision 76).
package struct AWSOperation<Address: Sendable, Fields> {
    package typealias Decoded = Request<Address, Fields>
    package typealias Values = (Decoded) throws(AWSError) -> ConditionValues
    package typealias Step = (Decoded) throws(AWSError) -> Void
    package typealias CallerStep = (Decoded, @escaping ForeignAccess.Send, @escaping Respond) throws(AWSError) -> Void

    /// Steps in the order of their declaration. This code is not specialized, so an array would look up its type at each call.
    private final class Steps {
        let run: Step

        init(_ earlier: Steps?, then step: @escaping Step) {
            guard let first = earlier?.run else {
                run = step
                return
            }
            run = { request throws(AWSError) in
                try first(request)
                try step(request)
            }
        }
    }

    /// The same for the sources of condition values.
    private final class Supplies {
        let values: Values

        init(_ earlier: Supplies?, then supply: @escaping Values) {
            guard let first = earlier?.values else {
                values = supply
                return
            }
            values = { request throws(AWSError) in try first(request) + supply(request) }
        }
    }

    private let name: String
    private let resolver: Resolver<Address>
    private let decode: (inout ConstraintChecker) throws(AWSError) -> Fields
    private var operation: ServiceOperation
    private var conditions: Supplies?
    private var aliases: Supplies?
    private var validations: Steps?
    private var checks: Steps?
    private var wait: (APICall) -> Duration = { _ in .zero }
    private var callerStep: CallerStep?

    /// Declares an operation.
    ///
    /// - Parameters:
    ///   - name: the operation, such as `PutRule`.
    ///   - action: the IAM action, if it is not the service's name and the operation's.
    ///   - resolver: finds the resource.
    ///   - audit: what the audit log records.
    ///   - rest: see ``ServiceOperation/rest``.
    ///   - input: see ``ServiceOperation/input``.
    ///   - output: see ``ServiceOperation/output``.
    ///   - decode: reads the fields besides the resource's name. It runs before authorization, so it must be cheap.
    package init(
        _ name: String,
        action: String? = nil,
        on resolver: Resolver<Address>,
        audit: AuditRule,
        rest: RESTBinding? = nil,
        input: [WireMember] = [],
        output: [WireMember] = [],
        decode: @escaping (inout ConstraintChecker) throws(AWSError) -> Fields = { (_: inout ConstraintChecker) in () }
    ) {
        (self.name, self.resolver, self.decode) = (name, resolver, decode)
        operation = ServiceOperation(input: input, output: output, rest: rest) { _, _ in }
        operation.audit = audit
        operation.payloads = PayloadFields.of(name)
        operation.exemption = resolver.exemption
        operation.actions = [DeclaredAction(action ?? name, on: resolver.types, keys: resolver.keys)]
    }

    private func with(_ change: (inout Self) -> Void) -> Self {
        var changed = self
        change(&changed)
        return changed
    }

    /// Supplies condition keys of the operation's action. `aliases` are other values, which can only restrict access.
    package func conditions(_ keys: [String], aliases: Values? = nil, _ values: @escaping Values) -> Self {
        with {
            $0.operation.actions[0].conditionKeys += keys
            $0.conditions = Supplies($0.conditions, then: values)
            if let aliases { $0.aliases = Supplies($0.aliases, then: aliases) }
        }
    }

    /// Supplies one condition key, which is absent if its value is nil.
    package func condition(_ key: String, _ value: @escaping (Decoded) -> String?) -> Self {
        conditions([key]) { value($0).map { [(key, [$0])] } ?? [] }
    }

    /// Supplies keys whose values take real work, only if a policy uses one. So a caller without permissions causes none.
    package func costlyConditions(_ keys: [String], _ values: @escaping Values) -> Self {
        conditions(keys) { request throws(AWSError) in
            let isUsed = request.access.dependsOn(keys, for: request.policies.actions[0].name, on: request.resource)
            return isUsed ? try values(request) : []
        }
    }

    /// Refuses a request before the policies are asked, as AWS does for some. Any caller can see these errors.
    package func validating(_ step: @escaping Step) -> Self {
        with { $0.validations = Steps($0.validations, then: step) }
    }

    /// Makes a check after the earlier ones. It and the handler may ask ``Request/access`` about `actions`.
    ///
    /// A check must change nothing: it runs again, and with provisional answers, if its policies take more than one turn.
    package func checking(_ actions: DeclaredAction..., step: Step? = nil) -> Self {
        with {
            $0.operation.actions += actions
            if let step { $0.checks = Steps($0.checks, then: step) }
        }
    }

    /// Requires a further action on a resource, if there is one. Without `needsAllow`, only an explicit Deny refuses it.
    package func requiring(
        _ action: String,
        on type: String,
        needsAllow: Bool = true,
        _ resource: @escaping (Decoded) throws(AWSError) -> PolicyResource?
    ) -> Self {
        checking(DeclaredAction(action, on: [type])) { request throws(AWSError) in
            guard let resource = try resource(request) else { return }
            try request.access.require(action, on: resource, needsAllow: needsAllow)
        }
    }

    /// For an operation that creates a resource with tags. Tags can grant access, so they need the action that adds tags.
    package func tagging(as action: String, _ tags: @escaping (Decoded) -> TagList) -> Self {
        let further = DeclaredAction(action, on: resolver.types, keys: TagList.conditionKeys)
        return conditions(TagList.conditionKeys) { tags($0).conditions }
            .checking(further) { request throws(AWSError) in
                let list = tags(request)
                if !list.tags.isEmpty {
                    try request.access.require(action, on: request.resource, conditions: list.conditions)
                }
                try list.check()
            }
    }

    /// Requires that the caller may pass each role, and that the service may assume it.
    package func passing(_ user: RoleUser<Address>, _ roles: @escaping (Decoded) -> [String?]) -> Self {
        checking(.passRole) { request throws(AWSError) in
            for case let role? in roles(request) { try user.check(role, request) }
        }
    }

    /// Declares fields that are accepted and have no effect.
    package func ignoring(_ fields: [IgnoredField]) -> Self { with { $0.operation.ignoredFields += fields } }

    /// Replaces the standard ``CallAllowance``. A handler that reserves more than the standard must not call another such operation.
    package func limited(calls: Int, bytes: Int) -> Self {
        with { $0.operation.limits = .gated(CallAllowance(calls: calls, bytes: bytes)) }
    }

    /// Lets calls pass without a gate, for long polls and the hot path. `bound` names what limits their memory instead.
    package func limited(by bound: String) -> Self { with { $0.operation.limits = .elsewhere(bound) } }

    /// Declares how long the handler may wait, for a message or a function. A caller in another cell waits that much longer.
    package func waiting(_ wait: @escaping (APICall) -> Duration) -> Self { with { $0.wait = wait } }

    /// Runs a step in the caller's cell around each call for a resource of another account, whichever cell has that.
    ///
    /// The step follows a first check of the operation's own action. Its `send` runs the pipeline in the owner's cell, with a
    /// note for ``APICall/note``. `alsoIf` selects calls for the caller's own resources that take the same way.
    package func inCallerCell(alsoIf isSelected: ((Decoded) -> Bool)? = nil, _ step: @escaping CallerStep) -> Self {
        precondition(callerStep == nil, "\(name) has a step in the caller's cell already")
        let declared: Self = with { $0.callerStep = step }
        guard let isSelected else { return declared }
        return declared.validating { request throws(AWSError) in
            guard request.call.crossing == nil, request.policies.routing.route != nil, isSelected(request) else {
                return
            }
            throw .leaving
        }
    }

    /// Completes the declaration with a handler that either throws or responds once.
    package func run(
        _ handler: @escaping (Decoded, @escaping Respond) throws(AWSError) -> Void
    ) -> DeclaredOperation {
        declared { policies in
            if checks != nil, policies.actions.count > 1, let decider = policies.decider as? PolicyDecider {
                return { call, respond in
                    call.inTurns(of: decider) { () throws(AWSError) -> Decoded in
                        try authorized(call, policies)
                    } then: { result in
                        do throws(AWSError) { try handler(result.get(), respond) } catch {
                            end(call, with: error, policies, respond)
                        }
                    }
                }
            }
            return { call, respond in
                do throws(AWSError) { try handler(authorized(call, policies), respond) } catch {
                    end(call, with: error, policies, respond)
                }
            }
        }
    }

    /// Completes the declaration with a handler that responds at once. That of a read is repeated like a check.
    package func returning(_ handler: @escaping (Decoded) throws(AWSError) -> JSONObject?) -> DeclaredOperation {
        let immediate: Self = with { if $0.operation.limits == .gated(.standard) { $0.operation.limits = .immediate } }
        guard operation.audit.kind == .read else {
            return immediate.run { request, respond throws(AWSError) in respond(.success(try handler(request))) }
        }
        return immediate.declared { policies in
            let decider: PolicyDecider? = policies.decider as? PolicyDecider
            return { call, respond in
                call.inTurns(of: decider) { () throws(AWSError) -> JSONObject? in
                    try handler(authorized(call, policies))
                } then: { result in
                    guard case .failure(let error) = result else { return respond(result) }
                    end(call, with: error, policies, respond)
                }
            }
        }
    }

    /// Completes the declaration with a handler that runs the pipeline itself, when it is the turn of its transaction. Such
    /// calls stay in the caller's cell, so the operation must not act on resources of other accounts.
    package func runLater(
        _ handler:
            @escaping (APICall, _ authorized: @escaping () throws(AWSError) -> Decoded, @escaping Respond) -> Void
    ) -> DeclaredOperation {
        declared(crossesCells: false) { policies in
            { call, respond in handler(call, { () throws(AWSError) in try authorized(call, policies) }, respond) }
        }
    }

    @inline(__always)
    private func decoded(_ call: APICall, _ policies: OperationPolicies) throws(AWSError) -> Decoded {
        var input = ConstraintChecker(call.input)
        let resolve = resolver.read(&input)
        let fields = try decode(&input)
        try input.finish()
        let found = try resolve(call)
        return Request(call: call, address: found.address, resource: found.resource, fields: fields, policies: policies)
    }

    /// It is inlined with its parts, because each function would look up the type of the request.
    @inline(__always)
    private func authorized(_ call: APICall, _ policies: OperationPolicies) throws(AWSError) -> Decoded {
        let request = try decoded(call, policies)
        if request.resource.account == call.caller.account { try check(request) } else { try checkForeign(request) }
        return request
    }

    @inline(__always)
    private func check(_ request: Decoded) throws(AWSError) {
        try validations?.run(request)
        if resolver.exemption == nil {
            let (values, others) = try conditionValues(of: request)
            let action: String = request.policies.actions[0].name
            let access: CallAuthorizer = CallAuthorizer(request.call, request.policies)
            try access.require(action, on: request.resource, conditions: values, aliases: others)
        }
        try checks?.run(request)
    }

    @inline(__always)
    private func conditionValues(of request: Decoded) throws(AWSError) -> (ConditionValues, aliases: ConditionValues) {
        let values: ConditionValues = try conditions?.values(request) ?? []
        let others: ConditionValues = try aliases?.values(request) ?? []
        return (values, others)
    }

    /// Checks a call for a resource of another account, unless it must be routed first.
    private func checkForeign(_ request: Decoded) throws(AWSError) {
        let routing: ForeignRouting = request.policies.routing
        let owner: AccountID = request.resource.account
        guard let crossing = request.call.crossing else {
            if routing.route != nil, callerStep != nil || routing.isOutOfReach(owner) { throw .leaving }
            return try check(request)
        }
        guard let callerPolicies = crossing.callerPolicies else { return try check(request) }
        guard !routing.isRemote(owner) else {
            throw AWSError(.serviceUnavailable, "Account \(owner) has moved to another cell. Try again.")
        }
        callerPolicies.beginChecks()
        defer { callerPolicies.endChecks() }
        try check(request)
        guard callerPolicies.isComplete else { throw .unasked }
    }

    /// Responds with an error of the pipeline or the handler, or routes a call that leaves the pipeline.
    private func end(_ call: APICall, with error: AWSError, _ policies: OperationPolicies, _ respond: @escaping Respond)
    {
        guard error == .leaving, let route = policies.routing.route else { return respond(.failure(error)) }
        call.hasLeftPipeline = true
        do throws(AWSError) { route(call, try foreignAccess(call, policies), respond) } catch {
            respond(.failure(error))
        }
    }

    private func foreignAccess(_ call: APICall, _ policies: OperationPolicies) throws(AWSError) -> ForeignAccess {
        let request: Decoded = try decoded(call, policies)
        let action: String = policies.actions[0].name
        var access: ForeignAccess = ForeignAccess(
            action: action,
            resource: request.resource,
            resourceKeys: resolver.keys,
            wait: wait(call),
            denied: policies.denied
        ) { () throws(AWSError) -> AccessRequest in
            let (values, others) = try conditionValues(of: request)
            var asked: AccessRequest = AccessRequest(
                subject: call.caller.subject,
                action: action,
                resource: request.resource,
                origin: call.origin,
                keys: values
            )
            asked.contextAliases += others
            return asked
        }
        if let callerStep {
            access.callerStep = { send, respond throws(AWSError) in try callerStep(request, send, respond) }
        }
        return access
    }

    /// A handler that only reads may leave out what the policies refuse. Without steps they refuse everything, so its result would be wrong.
    private static func failingIfExhausted(_ run: @escaping APIOperation) -> APIOperation {
        { call, respond in
            run(call) { result in
                respond(result.flatMap { call.work.isExhausted ? .failure(.workExceeded) : .success($0) })
            }
        }
    }

    private func declared(crossesCells: Bool = true, _ pipeline: @escaping (OperationPolicies) -> APIOperation)
        -> DeclaredOperation
    {
        DeclaredOperation(name: name, operation: operation) { operation, policies in
            let run = pipeline(policies)
            operation.run = operation.audit.kind == .read ? Self.failingIfExhausted(run) : run
            guard crossesCells, resolver.exemption == nil else { return }
            operation.foreign = ForeignOperation(routing: policies.routing) { call throws(AWSError) in
                try foreignAccess(call, policies)
            }
        }
    }
}

extension APICall {
    /// Runs a step that changes nothing, and lets other accounts run if it has many policies to compile.
    fileprivate func inTurns<Value>(
        of decider: PolicyDecider?,
        _ step: @escaping () throws(AWSError) -> Value,
        then: @escaping (Result<Value, AWSError>) -> Void
    ) {
        let attempt: (WorkBudget) -> Result<Value, AWSError> = { [self] budget in
            work = budget
            do throws(AWSError) { return .success(try step()) } catch { return .failure(error) }
        }
        guard let decider else { return then(attempt(work)) }
        decider.inTurns(of: caller.account, work: work, attempt: attempt, then: then)
    }
}

extension AWSError {
    /// The budget of a call has run out.
    package static var workExceeded: AWSError { .validation(WorkBudget.excess("The work of the call") + ".") }
}

/// A complete declaration, which a service lists in ``ServiceModel/serving(_:decider:)``.
package struct DeclaredOperation {
    fileprivate let name: String
    package var operation: ServiceOperation
    fileprivate let bind: (inout ServiceOperation, OperationPolicies) -> Void
}

extension ServiceModel {
    /// An operation for ``parts``.
    package func part(_ declaration: DeclaredOperation, decider: any AccessDecider) -> NamedOperation {
        guard let operation = serving([declaration], decider: decider).operations[declaration.name] else {
            preconditionFailure("a model has the operations that it serves")
        }
        precondition(operation.limits == .immediate, "a part has no gate")
        return NamedOperation(name: declaration.name, operation: operation)
    }

    /// This model with operations that `decider` guards.
    package func serving(_ declarations: [DeclaredOperation], decider: any AccessDecider) -> ServiceModel {
        var model: ServiceModel = self
        for declaration in declarations {
            precondition(model.operations[declaration.name] == nil, "\(declaration.name) is declared twice")
            var operation = declaration.operation
            let action = operation.actions[0].name
            if !action.contains(":") { operation.actions[0].name = "\(actionPrefix):\(action)" }
            declaration.bind(&operation, .init(decider: decider, denied: accessDenied, actions: operation.actions))
            model.operations[declaration.name] = operation
        }
        return model
    }
}
