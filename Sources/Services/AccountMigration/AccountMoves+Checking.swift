import Accounting
import Cluster
import EventModel
import Membership
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// Asks a cell whether it suits an account.
///
/// The question is JSON at ``PeerPath/move``: `account`, the `needs` by requirement, and in a dry run the encoded `offer`.
extension AccountMoves {
    /// Finds what would prevent a move. It changes nothing in either cell.
    package func check(_ account: AccountID, to cell: String, completion: @escaping (MoveFindings) -> Void) {
        let refuse = { (text: String) in completion(MoveFindings(obstacles: [text])) }
        if let known = departures[account], !known.status.isOver {
            return refuse("account \(account) is moving to cell \(known.cell) already")
        }
        if let text = obstacle(toLeaving: account, for: cell) { return refuse(text) }
        ask(cell, about: account, offer: offer(for: account), completion: completion)
    }

    func offer(for account: AccountID) -> MoveOffer {
        let usage = context.ledger[account]
        var offer = MoveOffer(
            now: context.clock.now,
            origin: context.origin,
            bytes: UInt64(max(0, usage.storedBytes + usage.archivedBytes + usage.keptBytes))
        )
        for service in router.durableServices.all { service.addRequirements(of: account, to: &offer) }
        let format: UInt8 = router.durableServices.all.map { $0.minimumFormat(of: account) }.max() ?? 0
        offer.services[Self.formatEntry] = max(format, StoreMark.oldestMemberFormat)
        return offer
    }

    /// Checks the identities here, and the requirements there. With an offer, the cell also says whether it would accept that.
    func ask(_ cell: String, about account: AccountID, offer: MoveOffer?, completion: @escaping (MoveFindings) -> Void)
    {
        let refuse = { (text: String) in completion(MoveFindings(obstacles: [text])) }
        guard let keeper else { return refuse("this node keeps no identities that could move") }
        keeper.check(account, isLeaving: true) { [self] text in
            if let text { return refuse(text) }
            var needs = JSONObject()
            requirements[...].forEachInTurn { (requirement: CellRequirement, next: @escaping MoveCompletion<Void>) in
                requirement.needs(account) { result in
                    if case .success(let found) = result, !found.isEmpty {
                        needs[requirement.name] = JSONValue(texts: Set(found).sorted())
                    }
                    next(result.map { _ in })
                }
            } completion: { [self] (result: Result<Void, MoveFault>) in
                if case .failure(let fault) = result { return refuse(fault.text) }
                guard offer != nil || !needs.members.isEmpty else { return completion(MoveFindings()) }
                var question: JSONObject = ["account": .string(account.description), "needs": .object(needs)]
                if let offer {
                    let frame = MoveFrame(account: account, copy: 1, request: .offer(offer))
                    question["offer"] = .string(Hexadecimal.text(frame.encoded))
                }
                grant(account, to: cell, isDryRun: true) { [self, question] result in
                    if case .failure(let fault) = result { return refuse(fault.text) }
                    let isGranted = (try? result.get()) != nil
                    send(question, about: account, to: cell, needsCoverage: !isGranted, completion: completion)
                }
            }
        }
    }

    private func grant(
        _ account: AccountID,
        to cell: String,
        isDryRun: Bool,
        completion: @escaping (Result<[String]?, MoveFault>) -> Void
    ) {
        guard let grantor else { return completion(.success(nil)) }
        switch findCell(cell) {
        case .success(let node):
            grantor.grant(account, to: CellIdentity(of: node.identity), isDryRun: isDryRun, completion: completion)
        case .failure(let missing): completion(.failure(missing))
        }
    }

    /// Has the certificates of a cell cover an account, if this cell can arrange that.
    func cover(_ account: AccountID, in cell: String, completion: @escaping (MoveFindings) -> Void) {
        grant(account, to: cell, isDryRun: false) { [self] result in
            switch result {
            case .failure(let fault): completion(MoveFindings(obstacles: [fault.text]))
            case .success(nil): completion(MoveFindings())
            case .success(let lagging?):
                let warnings = lagging.map { "\($0) cannot lead cell \(cell) until it has renewed its certificate" }
                awaitCoverage(of: account, in: cell, tries: 40) {
                    completion(MoveFindings(obstacles: $0, warnings: warnings))
                }
            }
        }
    }

    /// A connection shows the former certificate until it is replaced.
    private func awaitCoverage(
        of account: AccountID,
        in cell: String,
        tries: Int,
        completion: @escaping ([String]) -> Void
    ) {
        let started = context.clock.now
        send(["account": .string(account.description)], about: account, to: cell, needsCoverage: true) { [self] found in
            guard !found.obstacles.isEmpty, tries > 1, context.clock.now - started < .seconds(5) else {
                return completion(found.obstacles)
            }
            _ = context.clock.schedule(after: .milliseconds(500), for: .account(account)) { [self] in
                awaitCoverage(of: account, in: cell, tries: tries - 1, completion: completion)
            }
        }
    }

    private func send(
        _ question: JSONObject,
        about account: AccountID,
        to cell: String,
        needsCoverage: Bool,
        completion: @escaping (MoveFindings) -> Void
    ) {
        let refuse = { (text: String) in completion(MoveFindings(obstacles: [text])) }
        guard let links = context.forwarder?.links, let trustDomain = context.settings.peers?.trustDomain else {
            return refuse("this node knows no other cells")
        }
        let node: PeerNode
        switch findCell(cell) {
        case .success(let found): node = found
        case .failure(let missing): return refuse(missing.text)
        }
        let body = JSONValue.object(question).bytes
        links.exchange(body, path: PeerPath.move, with: node.address, timeout: .seconds(20)) { result in
            switch result {
            case .failure(let error): refuse("cell \(cell) does not respond: \(error.message)")
            case .success(let reply):
                guard !needsCoverage || AccountScope(reply.identity, trustDomain: trustDomain).covers(account) else {
                    return refuse("the certificate of cell \(cell) does not cover account \(account)")
                }
                if reply.status == 200, let found = JSONObject(untrusted: reply.body) {
                    let texts = { (name: String) in found[name]?.array?.compactMap(\.string) ?? [] }
                    let obstacles: [String] = texts("obstacles").map(Self.explained)
                    return completion(
                        MoveFindings(obstacles: obstacles, gaps: texts("gaps"), warnings: texts("warnings"))
                    )
                }
                refuse("cell \(cell) responds with status \(reply.status)")
            }
        }
    }

    /// Answers the question of a cell whose certificate has this scope.
    func answer(question body: [UInt8], from scope: AccountScope, _ reply: any HTTPReply) {
        guard let question = JSONObject(untrusted: body),
            let account = question["account"]?.string.flatMap({ AccountID($0) })
        else { return reply.send(HTTPResponse(status: 400)) }
        var findings = MoveFindings()
        let send = { (obstacle: String?) in
            let object: JSONObject = [
                "obstacles": JSONValue(texts: findings.obstacles + [obstacle].compactMap { $0 }),
                "gaps": JSONValue(texts: findings.gaps), "warnings": JSONValue(texts: findings.warnings),
            ]
            reply.send(HTTPResponse(status: 200, body: JSONValue.object(object).bytes))
        }
        guard scope.covers(account) else {
            return send("the certificate of the sender does not cover account \(account)")
        }
        guard router.isServing else { return send("the cell is starting or stopping") }
        for member in question["needs"]?.object?.members ?? [] {
            guard let requirement = requirements.first(where: { $0.name == member.key }) else {
                findings.warnings.append("the cell runs an earlier release, so \(member.key) could not be checked")
                continue
            }
            let gaps = (member.value.array ?? []).compactMap { $0.string.flatMap { requirement.gap(account, $0) } }
            let shown = gaps.prefix(8) + (gaps.count > 8 ? ["\(gaps.count - 8) more like that"] : [])
            switch requirement.severity {
            case .obstacle: findings.obstacles += shown
            case .gap: findings.gaps += shown
            case .warning: findings.warnings += shown
            }
        }
        guard let text = question["offer"]?.string else { return send(nil) }
        guard let bytes = Hexadecimal.bytes(text), case .offer(let offer)? = (try? MoveFrame(decoding: bytes))?.request
        else { return send("the cell cannot read the offer. Upgrade it first") }
        guard !router.isDraining else { return send("the cell is drained") }
        if let text = obstacle(toReceiving: account) { return send(text) }
        refusal(of: offer, for: account, completion: send)
    }

    /// Completes with why this cell does not accept an offer; nil if it does.
    func refusal(of offer: MoveOffer, for account: AccountID, completion: @escaping (String?) -> Void) {
        let services = router.durableServices
        guard !context.catalog.declared.contains(account) else {
            return completion("the configuration of the cell names account \(account) already")
        }
        let remains = services.inventory(of: account).keys.sorted().joined(separator: ", ")
        guard remains.isEmpty else {
            return completion(
                "the cell still has earlier data of account \(account) (\(remains)). "
                    + "Delete it there with `busbar tenant remove \(account) --purge`"
            )
        }
        for (name, format) in offer.services.sorted(by: { $0.key < $1.key }) where name != Self.formatEntry {
            if case .failure(let fault) = services.service(name, reading: format) { return completion(fault.text) }
        }
        let figures = context.store.statistics
        let needed: UInt64 = 2 * min(offer.bytes, 1 << 60) + Self.spareBytes
        guard !figures.isFull, figures.freeBytes.map({ $0 > needed }) ?? true else {
            return completion("the disk of the cell has no space for \(offer.bytes >> 20) MB")
        }
        guard let keeper else { return completion("the cell keeps no identities") }
        refusal(ofFormat: offer.services[Self.formatEntry] ?? 0) { text in
            guard text == nil else { return completion(text) }
            keeper.check(account, isLeaving: false, completion: completion)
        }
    }

    /// Completes with why this cell cannot store rows with a ``ConfigurationChange/minimumFormat``; nil if it can.
    private func refusal(ofFormat format: UInt8, completion: @escaping (String?) -> Void) {
        guard format > StoreMark.oldestMemberFormat else { return completion(nil) }
        guard format <= StoreMark.newestFormat else { return completion(Self.formatAdvice) }
        // Removing a row that never exists changes nothing, but the store checks the format.
        var probe: ConfigurationChange = ConfigurationChange(key: Self.formatEntry, value: nil)
        probe.minimumFormat = format
        context.store.configure([probe]) { result in
            guard case .failure(let error) = result else { return completion(nil) }
            let isOfFormat: Bool = error.message == StoreError.upgradeRequired
            completion(isOfFormat ? Self.formatAdvice : "the cell's store fails: \(error.reason)")
        }
    }

    /// Stands among the services of every offer, with the log format that the account's rows need. A cell that is too old to run
    /// beside this one refuses the name.
    private static let formatEntry: String = "store-format"
    private static let formatAdvice: String =
        "the account has data of a later version than the cell runs. Upgrade all its members first"

    /// The refusal of another cell, with the cause in place of the name ``formatEntry``.
    static func explained(_ refusal: String) -> String {
        guard refusal.contains("lacks the service \(formatEntry),") else { return refusal }
        let oldest: String = PeerReleases.oldest
        return "the cell runs a release before \(oldest). Upgrade it to \(oldest) or later first"
    }

    /// Disk space beyond the size of the account.
    private static let spareBytes: UInt64 = 64 << 20
}

extension JSONValue {
    fileprivate init(texts: [String]) { self = .array(texts.map { .string($0) }) }
}
