import AWSWire
import Authorization
import Cluster
import EventModel
import Membership
import PeerProtocol
import Router
import SansIO

/// Who asks the cell of a bus. The asker's own cell has applied the asker's own policies.
struct Asker {
    let author: Subscription
    /// As the policy of a bus sees it.
    let subject: AccessRequest.Subject

    var account: AccountID { author.account }
}

/// Carries the questions of the catalog to the cell of a bus, which may be this one.
final class CatalogCalls {
    enum Method: String, CaseIterable {
        case list = "catalog.list"
        case describe = "catalog.describe"
        case check = "catalog.check"
    }

    typealias Completion = (Result<JSONObject, AWSError>) -> Void
    typealias Answer = (Method, Asker, JSONObject, @escaping Completion) throws(AWSError) -> Void

    private static let timeout: Duration = .seconds(10)
    /// How long a list waits for a cell.
    private static let listTimeout: Duration = .seconds(3)
    /// A call names an account, and fails if that one is suspended or moving. So a list tries several of each cell.
    private static let accountsPerCell: Int = 3
    /// The questions of one account of another cell that are answered at once, and those of all such accounts.
    private static let mostAnswers: (account: Int, all: Int) = (4, 32)
    private static let payloads: [TextKey] = ["events", "example", "fields", "metadata", "schema"]
    private static let errors: [AWSErrorKind] = [
        .accessDenied, .resourceNotFound, .validation, .illegalStatus, .throttling, .serviceUnavailable,
    ]

    private let context: RouterContext
    private let answer: Answer
    private var answering: [AccountID: Int] = [:]

    /// `answer` speaks for the buses of this cell.
    init(_ router: EventRouter, answer: @escaping Answer) {
        (context, self.answer) = (router.context, answer)
        for method in Method.allCases {
            router.calls.register(method.rawValue) { [weak self] call, respond in
                guard let self else { return respond(.unsupported) }
                receive(method, call, respond: respond)
            }
        }
    }

    /// Asks the cell that hosts an account.
    func ask(_ method: Method, _ input: JSONObject, of owner: AccountID, by call: APICall, then: @escaping Completion) {
        guard context.isRemote(owner) else { return askHere(method, input, by: call, then: then) }
        send(method, input, to: owner, by: call, timeout: Self.timeout) { result in
            switch result {
            case .success(let answer): then(answer)
            case .failure(let failure):
                let isAbsent: Bool = failure.code == .noRoute && !self.context.knows(owner)
                let other: AWSErrorKind = failure.code == .unsupported ? .unsupported : .serviceUnavailable
                then(.failure(AWSError(isAbsent ? .resourceNotFound : other, failure.message)))
            }
        }
    }

    func askHere(_ method: Method, _ input: JSONObject, by call: APICall, then: @escaping Completion) {
        let author: Subscription = context.subscriptions.subscription(by: call.caller.subject)
        let place: RemoteOrganization = author.organization.map(RemoteOrganization.proven) ?? .unstated
        do throws(AWSError) { try answer(method, Self.asker(author, in: place), input, then) } catch {
            then(.failure(error))
        }
    }

    /// Asks all other cells but edges for their lists at once. The results are in the order of the cells.
    func listOtherCells(
        _ input: JSONObject,
        by call: APICall,
        then: @escaping ([(cell: CellIdentity, result: Result<JSONObject, AWSError>)]) -> Void
    ) {
        let cells: [(cell: CellIdentity, accounts: [AccountID])] = otherCells
        guard !cells.isEmpty else { return then([]) }
        var results: [(cell: CellIdentity, result: Result<JSONObject, AWSError>)] = []
        let deadline: Timestamp = context.clock.now + Self.listTimeout
        for (cell, accounts) in cells {
            list(input, through: accounts[...], by: call, until: deadline) {
                results.append((cell, $0))
                if results.count == cells.count { then(results.sorted { $0.cell < $1.cell }) }
            }
        }
    }

    /// Each with accounts that no other cell has taken over.
    private var otherCells: [(cell: CellIdentity, accounts: [AccountID])] {
        guard let forwarder = context.forwarder else { return [] }
        return forwarder.accountsByCell.sorted { $0.key < $1.key }.compactMap { cell, accounts in
            var chosen: [AccountID] = []
            for account in Set(accounts).sorted() where chosen.count < Self.accountsPerCell {
                if context.isRemote(account), forwarder.cell(hosting: account) ?? cell == cell {
                    chosen.append(account)
                }
            }
            return chosen.isEmpty ? nil : (cell, chosen)
        }
    }

    private func list(
        _ input: JSONObject,
        through accounts: ArraySlice<AccountID>,
        by call: APICall,
        until deadline: Timestamp,
        then: @escaping Completion
    ) {
        let timeout: Duration = max(.seconds(1), deadline - context.clock.now)
        send(.list, input, to: accounts[accounts.startIndex], by: call, timeout: timeout) { [self] result in
            switch result {
            case .success(let answer): then(answer)
            case .failure(let failure) where accounts.count == 1 || failure.code == .unsupported:
                then(.failure(AWSError(.serviceUnavailable, failure.message)))
            case .failure: list(input, through: accounts.dropFirst(), by: call, until: deadline, then: then)
            }
        }
    }

    private func send(
        _ method: Method,
        _ input: JSONObject,
        to owner: AccountID,
        by call: APICall,
        timeout: Duration,
        then: @escaping (Result<Result<JSONObject, AWSError>, CallFailure>) -> Void
    ) {
        guard let forwarder = context.forwarder else { preconditionFailure("only a node with peers has other cells") }
        let author: Subscription = context.subscriptions.subscription(by: call.caller.subject)
        let body: JSONObject = [
            "principal": .string(author.principal), "session": .string(author.session), "input": .object(input),
        ]
        let frame: CallFrame = CallFrame(
            method: method.rawValue,
            account: owner,
            source: author.account,
            body: JSONValue.object(body).bytes
        )
        forwarder.call(frame, timeout: timeout, isIdempotent: true) { then($0.map(Self.decode)) }
    }

    private static func decode(_ body: [UInt8]) -> Result<JSONObject, AWSError> {
        let fields: JSONObject? = JSONObject(untrusted: body, maximumDepth: 10, payloads: payloads)
        if let output = fields?["output"]?.object { return .success(output) }
        let kind: AWSErrorKind = errors.first { $0.code == fields?["code"]?.string } ?? .serviceUnavailable
        return .failure(AWSError(kind, fields?["message"]?.string ?? "The response of another cell cannot be read."))
    }

    private func receive(_ method: Method, _ call: IncomingCall, respond: @escaping (CallResponse) -> Void) {
        // No other cell speaks for an account of this one, whose own buses need no grant.
        guard let source = call.source, !context.hosts(source),
            let fields = JSONObject(untrusted: call.body, maximumDepth: 4, payloads: Self.payloads),
            let input = fields["input"]?.object, case let principal = RemotePrincipal(fields, of: source),
            principal.fault == nil, !principal.isService,
            method == .list || input["bus"]?.string.flatMap({ CatalogBus(arn: $0) })?.account == call.account
        else { return respond(.rejected("The question about the catalog is malformed, or names another account.")) }
        guard answering[source, default: 0] < Self.mostAnswers.account,
            answering.values.reduce(0, +) < Self.mostAnswers.all
        else { return respond(.unavailable("Too many questions about the catalog are in progress.")) }
        answering[source, default: 0] += 1
        let finish: Completion = { [self] result in
            answering[source] = answering[source].flatMap { $0 > 1 ? $0 - 1 : nil }
            let reply: JSONObject =
                switch result {
                case .success(let output): ["output": .object(output)]
                case .failure(let error): ["code": .string(error.kind.code), "message": .string(error.message)]
                }
            respond(.success(JSONValue.object(reply).bytes))
        }
        var place: OrganizationPlace?
        if case .proven(let proven) = call.organization { place = proven }
        let author: Subscription = Subscription(
            account: source,
            principal: principal.name,
            session: principal.session,
            organization: place
        )
        do throws(AWSError) { try answer(method, Self.asker(author, in: call.organization), input, finish) } catch {
            finish(.failure(error))
        }
    }

    private static func asker(_ author: Subscription, in place: RemoteOrganization) -> Asker {
        Asker(
            author: author,
            subject: .remote(
                arn: author.principal,
                session: author.session,
                account: author.account,
                organization: place
            )
        )
    }
}
