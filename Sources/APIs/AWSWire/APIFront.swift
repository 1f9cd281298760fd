import Accounting
import Authorization
import EventModel
import SansIO
import ServiceKit
import SigV4

/// Handles the requests of the API listener: finds the service, verifies the signature, reads the members, runs the operation
/// and writes the answer (spec: control §1, §2). A front belongs to one shard.
public final class APIFront: HTTPRequestHandler {
    /// A request with what its answer needs.
    package final class Exchange {
        package var request: HTTPRequest
        package let reply: any HTTPReply
        package let requestID: String
        package let route: ServiceRoute
        /// For the audit log; nil while the caller has not proven who it is.
        package var audited: AuditedCall?
        var deferredOutput: CallOutput.Deferred?
        /// What the token of the call is made of.
        var retry: (headers: RetryHeaders, bodyHash: SHA256Hash)?
        /// Set if the body was hashed together with those of other calls.
        var bodyHash: SHA256Hash?
        /// The long-term key whose signature has been verified.
        var accessKeyID: String?
        /// The memory of a decoded body, which the listener does not count.
        package var bodyMemory: MemoryReservation?

        package init(
            request: HTTPRequest,
            reply: any HTTPReply,
            requestID: String,
            route: ServiceRoute,
            audited: AuditedCall? = nil
        ) {
            self.request = request
            self.reply = reply
            self.requestID = requestID
            self.route = route
            self.audited = audited
        }
    }

    /// Answers requests that are no API calls, such as health checks; false when it does not know the request.
    public var fallback: (HTTPRequest, any HTTPReply) -> Bool = { _, _ in false }
    /// Is told of each answer: service, operation, status, and the error's code or nil.
    public var observer: (_ service: String, _ operation: String, _ status: Int, _ error: String?) -> Void = {
        _,
        _,
        _,
        _ in
    }
    /// The keys that may sign.
    public var keys: AccessKeys = AccessKeys()
    package private(set) var storedKeys: (any StoredKeys)?
    private(set) var sessions: (any SessionAuthority)?
    /// Whether the calls of an account are refused for now, because it is suspended, or is moving to or from another cell.
    public let isPaused: (AccountID) -> Bool
    /// The operator's reason, if an account is suspended.
    package var suspensionReason: (AccountID) -> String? = { _ in nil }
    /// What each account uses, and its quotas.
    public let ledger: AccountLedger

    /// The audit log; nil to keep none.
    public var trail: AuditTrail?

    /// The region of requests that name none: those with a bearer token.
    public var defaultRegion = "us-east-1"

    package let clock: any ClockPort
    package let digest: any SigV4Digest
    package let bodies: BodyDecoder
    private let verifier: SigV4Verifier
    /// Compiles the policies of callers that have many, before their calls run.
    package var decider: PolicyDecider?
    /// Each access key needs an entry for every service that it calls, and two around midnight.
    private var keyCache: SigningKeyCache = SigningKeyCache(capacity: 16_384)
    package var generator: SeededGenerator
    package private(set) var services = ServiceDirectory()
    package let ignoredFields: IgnoredFieldWarnings = IgnoredFieldWarnings()
    private let turns: CallTurns
    package let bodyTurns: BodyTurns
    package var inputs: ParsedInputs { ParsedInputs(memory: ledger.memory) }
    /// Whether calls wait for those of other accounts, or for the disk.
    public var hasWaitingCalls: Bool { turns.hasWaiting }

    /// The operations for which floods of other accounts pause. They wait for one write to the disk.
    private static let shortWrites = ["PutEvents", "PutRawEvents", "SendMessage", "SendMessageBatch"]

    /// The operations that take effect once, however often a client retries.
    private static let rememberedCalls: [String] = shortWrites + ["PutPartnerEvents"]

    /// To verify a body of this size takes more than a millisecond, so other accounts get a turn before the call runs.
    private static let largeBytes = 256 << 10

    /// Creates a front.
    ///
    /// - Parameters:
    ///   - clock: the time of the shard.
    ///   - digest: SHA-256 and HMAC.
    ///   - seed: seeds request ids.
    ///   - verifier: the rules for signatures.
    ///   - ledger: what each account uses.
    ///   - bodies: decodes compressed requests.
    ///   - isPaused: whether an account is moving.
    package init(
        clock: any ClockPort,
        digest: any SigV4Digest,
        seed: UInt64,
        verifier: SigV4Verifier,
        ledger: AccountLedger,
        bodies: BodyDecoder,
        isPaused: @escaping (AccountID) -> Bool
    ) {
        self.clock = clock
        (self.ledger, self.isPaused) = (ledger, isPaused)
        self.digest = digest
        self.verifier = verifier
        self.bodies = bodies
        generator = SeededGenerator(seed: seed)
        turns = CallTurns(clock: clock, digest: digest)
        bodyTurns = BodyTurns(clock: clock)
    }

    /// Adds a service, or replaces the one of the same name.
    public func serve(_ service: any APIService) { serve(service, model: service.model) }

    /// The same for a caller that has the service's model, which is costly to build.
    package func serve(_ service: any APIService, model: ServiceModel) {
        services.add(service, model: gated(model), warnings: ignoredFields)
        if let keys = service as? any StoredKeys { storedKeys = keys }
        if let authority = service as? any SessionAuthority {
            sessions = authority
            authority.front = self
        }
    }

    /// Takes one request and sees to it that `reply` is answered exactly once.
    public func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        // A request is the node's work until its account is known.
        clock.turns.run(for: .node, as: "request") { take(request, reply) }
    }

    /// A bearer token is for the admin API, which a development node serves on this listener.
    private static func isUnsigned(_ request: HTTPRequest) -> Bool {
        request.header("authorization").map { $0.utf8.prefix(7).lazy.map { $0 | 0x20 }.elementsEqual("bearer ".utf8) }
            ?? true
    }

    private func take(_ request: HTTPRequest, _ reply: any HTTPReply) {
        let requestID = EventID.make(using: &generator)
        let custom: [CustomRoute] = services.customRoutes
        for index in custom.indices where custom[index].matches(request) {
            return custom[index].handle(self, request, reply, requestID)
        }
        let target = request.header("x-amz-target")
        if target == nil, Self.isUnsigned(request), fallback(request, reply) { return }
        let parsed = request.prepared.map { .success($0.signed) } ?? SigV4Request.parse(request)
        let exchange = Exchange(
            request: request,
            reply: reply,
            requestID: requestID,
            route: services.route(request, target: target, signingName: (try? parsed.get())?.service)
        )
        do throws(AWSError) {
            if let refusal = exchange.route.refusal { throw refusal }
            // A signature covers the body, which is missing here.
            if case .bodyTooLarge(let limit)? = request.fault {
                throw AWSError(.requestTooLarge, "The request body is longer than the limit of \(limit) bytes.")
            }
            if exchange.route.isUnsigned, let service = exchange.route.service {
                return try runUnsigned(exchange, service)
            }
            let putsEvents = target == "AWSEvents.PutEvents"
            if let service = exchange.route.service, let usage = knownSender(parsed, exchange) {
                do throws(AWSError) { try count(exchange, service, usage) } catch {
                    // Only a valid signature reveals the reason of a suspension.
                    if suspensionReason(usage.account) != nil { _ = try authenticate(parsed, exchange.route) }
                    throw error
                }
                return takeTurn(exchange, usage, putsEvents: putsEvents, isVerified: false) { [self] in
                    verify(parsed, exchange, usage)
                }
            }
            let (service, caller, region) = try authenticate(parsed, exchange.route, for: exchange)
            let usage = try admit(exchange, service, by: caller)
            takeTurn(exchange, usage, putsEvents: putsEvents) { [self] in
                begin(exchange, service, by: caller, region: region, usage)
            }
        } catch {
            refuse(exchange, operation: "", error.notingEncoding(of: request))
        }
    }

    /// The account for which a connection counts, if a request there names a key of it.
    ///
    /// Verifying signatures takes a good part of the time of a call. Such a request therefore counts for the account and waits
    /// for its turn before that. All others are verified at once, so that nobody can use up what another one may use.
    private func knownSender(_ parsed: Result<SignedRequest, SigV4Failure>, _ exchange: Exchange) -> AccountUsage? {
        guard let usage = (exchange.reply.carrier?.claim as? ConnectionClaim)?.usage,
            case .success(let signed) = parsed, key(of: signed)?.caller.account == usage.account
        else { return nil }
        return usage
    }

    /// Verifies the signature of a call that counts for an account already, and runs the call.
    private func verify(_ parsed: Result<SignedRequest, SigV4Failure>, _ exchange: Exchange, _ usage: AccountUsage) {
        do throws(AWSError) {
            let (service, caller, region) = try authenticate(parsed, exchange.route, for: exchange)
            guard caller.account == usage.account else { throw Self.changedKey(service) }
            begin(exchange, service, by: caller, region: region, usage)
        } catch {
            usage.endCall()
            if case .success(let signed) = parsed, key(of: signed) == nil, let service = exchange.route.service {
                return refuse(exchange, operation: "", Self.changedKey(service))
            }
            refuse(exchange, operation: "", error)
        }
    }

    /// While a call waited, its key has become one of another account, or has left this cell, perhaps with its account.
    private static func changedKey(_ service: ServedService) -> AWSError {
        AWSError(service.model.throttling, "The access key has changed. Try again.")
    }

    /// Runs a call now, or when it is the turn of its account.
    package func takeTurn(
        _ exchange: Exchange,
        _ usage: AccountUsage,
        putsEvents: Bool,
        isVerified: Bool = true,
        _ run: @escaping () -> Void
    ) {
        guard turns.mayRun(of: usage, putsEvents: putsEvents) else {
            let unhashed = isVerified || exchange.request.preparation != nil ? nil : exchange
            return turns.wait(
                of: usage,
                putsEvents: putsEvents,
                target: exchange.request.header("x-amz-target"),
                unhashed: unhashed,
                unlessCancelled(exchange, usage, run)
            )
        }
        clock.turns.run(for: .account(usage.account), as: "call", run)
    }

    /// Makes the rest of a call ready to wait. If the client goes away meanwhile, the call ends and the result does nothing.
    func unlessCancelled(_ exchange: Exchange, _ usage: AccountUsage, _ run: @escaping () -> Void) -> () -> Void {
        var isGone = false
        exchange.reply.onCancel = {
            isGone = true
            usage.endCall()
        }
        return {
            guard !isGone else { return }
            exchange.reply.onCancel = nil
            run()
        }
    }

    /// Runs a call whose signature is verified.
    func begin(
        _ exchange: Exchange,
        _ service: ServedService,
        by caller: Caller,
        region: String,
        _ usage: AccountUsage
    ) {
        guard needsSecondTurn(exchange, by: caller) else {
            return runOrRefuse(exchange, service, by: caller, region: region, usage)
        }
        takeSecondTurn(exchange, by: caller, usage) { [self] in
            runOrRefuse(exchange, service, by: caller, region: region, usage)
        }
    }

    /// Whether other accounts get a turn after the signature, because the call is large or its caller has many policies to compile.
    package func needsSecondTurn(_ exchange: Exchange, by caller: Caller) -> Bool {
        guard clock.turns.isShared else { return false }
        return exchange.request.body.count >= Self.largeBytes || decider?.needsPreparation(caller.subject) == true
    }

    package func takeSecondTurn(
        _ exchange: Exchange,
        by caller: Caller,
        _ usage: AccountUsage,
        _ run: @escaping () -> Void
    ) {
        let rest: () -> Void = unlessCancelled(exchange, usage, run)
        guard let decider, decider.needsPreparation(caller.subject) else {
            return clock.yield(for: .account(usage.account), as: "call", then: rest)
        }
        decider.prepare(caller.subject, work: usage.work.budget(), then: rest)
    }

    /// Lets floods pause for a short write of an account; nil if they do not.
    package func goFirst(_ usage: AccountUsage) -> Precedence.Pass? {
        guard let pass = usage.goFirst() else { return nil }
        turns.noteShortWrite()
        return pass
    }

    private func runOrRefuse(
        _ exchange: Exchange,
        _ service: ServedService,
        by caller: Caller,
        region: String,
        _ usage: AccountUsage
    ) {
        guard !exchange.request.hasGzipBody else {
            return decodeBody(of: exchange, service, usage) { [self] refusal in
                guard let refusal else { return runOrRefuse(exchange, service, by: caller, region: region, usage) }
                usage.endCall()
                refuse(exchange, operation: "", refusal)
            }
        }
        do throws(AWSError) {
            // The account may have begun to move while the call waited.
            try requireRest(caller.account, service)
            try run(exchange, service, by: caller, region: region, usage)
        } catch {
            usage.endCall()
            refuse(exchange, operation: "", error.explained(byEncodingOf: exchange.request, service))
        }
    }

    /// Refuses a call of an account that is moving or suspended.
    package func requireRest(_ account: AccountID, _ service: ServedService) throws(AWSError) {
        if isPaused(account) {
            throw refusal(ofPaused: account, service.model.throttling, denied: service.model.accessDenied)
        }
    }

    /// Verifies the signature. `exchange` gets what the token of its call needs.
    package func authenticate(
        _ parsed: Result<SignedRequest, SigV4Failure>,
        _ route: ServiceRoute,
        for exchange: Exchange? = nil
    ) throws(AWSError) -> (service: ServedService, caller: Caller, region: String) {
        var failure = SigV4Failure.missingAuthentication
        switch parsed {
        case .failure(let fault): failure = fault
        case .success(var signed):
            // A signature always leads to a service, or the route has refused it.
            guard let service = route.service else { break }
            let key = key(of: signed)
            if let hash = exchange?.bodyHash { signed.precompute(digest: digest, bodyHash: hash) }
            if key != nil, let exchange, let headers = RetryHeaders(exchange.request) {
                exchange.retry = (headers, signed.keepBodyHash(digest: digest))
            }
            var (verifier, region) = (verifier, signed.region)
            if service.model.isGlobal, verifier.validRegions?.contains(region) == false {
                (verifier.validRegions, region) = (nil, defaultRegion)
            }
            let verdict = verifier.verify(
                signed,
                credential: key?.credential,
                now: clock.now,
                expectedService: service.model.signingName,
                digest: digest,
                keyCache: &keyCache
            )
            switch verdict {
            case .refused(let fault): failure = fault
            case .verified:
                if signed.sessionToken == nil {
                    storedKeys?.noteUse(of: signed.accessKeyID, service: service.model.signingName, region: region)
                    exchange?.accessKeyID = signed.accessKeyID
                }
                if let key { return (service, key.caller.named(in: region), region) }
                failure = .unknownAccessKey
            }
        }
        let dialect = route.wire.isQuery ? .query : route.service?.model.signatureDialect ?? .json
        let kind = AWSErrorKind(failure.code(for: dialect), status: failure.httpStatus(for: dialect))
        throw AWSError(kind, failure.message(for: dialect))
    }

    /// Begins a call of the caller's account, unless a quota refuses it. A connection counts for the account that signed last.
    package func admit(
        _ exchange: Exchange,
        _ service: ServedService,
        by caller: Caller
    ) throws(AWSError) -> AccountUsage {
        let usage = ledger[caller.account]
        try count(exchange, service, usage)
        guard let connection = exchange.reply.carrier, (connection.claim as? ConnectionClaim)?.usage !== usage else {
            return usage
        }
        switch usage.claimConnection() {
        case .success(let claim): connection.claim = claim
        case .failure(let excess):
            usage.endCall()
            connection.endSoon()
            throw AWSError(service.model.throttling, excess.description)
        }
        return usage
    }

    /// Counts a call for an account until its end, unless a quota refuses it.
    private func count(_ exchange: Exchange, _ service: ServedService, _ usage: AccountUsage) throws(AWSError) {
        try requireRest(usage.account, service)
        if let excess = turns.excess(of: exchange.request, by: usage)
            ?? usage.beginCall(bytes: exchange.request.body.count)
        {
            throw AWSError(service.model.throttling, excess.description)
        }
    }

    /// Runs a call and ends it for the account, or throws.
    private func run(
        _ exchange: Exchange,
        _ service: ServedService,
        by caller: Caller,
        region: String,
        _ usage: AccountUsage
    ) throws(AWSError) {
        let work = usage.work.budget()
        let reading: RequestReader.Reading = try RequestReader(request: exchange.request, service: service, work: work)
            .read(exchange.route.wire)
        let called: NamedOperation = reading.operation
        let input: JSONObject = reading.input
        clock.turns.name(called.name)
        try requireMemory(for: called, service)
        let isUncounted = exchange.request.prepared?.input != nil
        let reservation =
            isUncounted ? nil : try inputs.admit(input, of: caller.account, throttling: service.model.throttling)
        try called.operation.checkText(of: input)
        if exchange.request.preparation == nil { exchange.reply.carrier?.enablePreparation() }
        // Everything below is kept until the answer.
        exchange.request.body = []
        let request = exchange.request
        let reply = exchange.reply
        let scheme = request.connection.isSecure ? "https://" : "http://"
        let call = APICall(
            caller: caller,
            region: region,
            requestID: exchange.requestID,
            now: clock.now,
            input: input,
            endpoint: String(joining: scheme, request.header("host") ?? "localhost"),
            work: work,
            sourceAddress: request.connection.remoteAddress,
            isSecure: request.connection.isSecure,
            userAgent: request.header("user-agent") ?? "",
            referer: request.header("referer") ?? "",
            traceHeader: request.traceHeader,
            onCancel: { action in
                reply.onCancel = {
                    usage.endCall()
                    action()
                }
            },
            onClientEnd: { reply.onClientEnd = $0 }
        )
        if case .gated = called.operation.limits { call.client = reply }
        if let id = exchange.accessKeyID { call.accessKey = UsedAccessKey(id: id, front: self) }
        call.token = token(of: call, called.name, exchange)
        if called.operation.audit.kind == .data, exchange.route.wire.jsonVersion != nil {
            call.output.exchange = exchange
        }
        if trail != nil { exchange.audited = AuditedCall(called, call) }
        let pass = Self.shortWrites.contains(called.name) ? goFirst(usage) : nil
        (reading.run ?? called.operation.run)(call) { [self] result in
            withExtendedLifetime(reservation) { usage.endCall() }
            if let pass { usage.precedence.end(pass) }
            clock.turns.run(for: .account(usage.account), as: called.name) {
                switch result {
                case .success(let output): respond(to: exchange, with: output, of: called, service)
                case .failure(let error): refuse(exchange, operation: called.name, error)
                }
            }
        }
    }

    private func token(of call: APICall, _ operation: String, _ exchange: Exchange) -> CallToken? {
        guard let (headers, bodyHash) = exchange.retry, Self.rememberedCalls.contains(operation) else { return nil }
        return bodyHash.withBytes {
            headers.token(of: call, operation: operation, target: exchange.request.target, body: $0, digest: digest)
        }
    }

    private func respond(
        to exchange: Exchange,
        with output: JSONObject?,
        of called: NamedOperation,
        _ service: ServedService
    ) {
        let id = exchange.requestID
        if let deferred = exchange.deferredOutput.take(), let version = exchange.route.wire.jsonVersion {
            observer(service.model.name, called.name, 200, nil)
            return exchange.reply.send(deferred: WireProtocol.response(deferred, jsonVersion: version, requestID: id))
        }
        let response = exchange.route.wire.response(output, of: called, to: exchange.request, requestID: id)
        observer(service.model.name, called.name, response.status, nil)
        send(response, to: exchange, .success(output))
    }

    func refuse(_ exchange: Exchange, operation: String, _ error: AWSError) {
        var response = exchange.route.wire.response(error, to: exchange.request, requestID: exchange.requestID)
        // The answer to HEAD has no body (RFC 9110 §9.3.2); Amazon S3 has such calls.
        if exchange.request.method == "HEAD" { response.body = [] }
        observer(exchange.route.service?.model.name ?? "", operation, response.status, error.kind.code)
        send(response, to: exchange, .failure(error))
    }
}
