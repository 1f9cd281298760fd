import AccessPolicy
import Authorization
import EventModel
import Explain
import NodeCluster
import Router

/// Who can reach which bus, by which statement of its policy, and over which link, as this node sees it.
struct BusMap {
    /// The result of the policy for a route.
    enum Verdict: Equatable {
        case allowed
        /// A statement allows it if its conditions are met.
        case conditional([String])
        case denied
        /// The bus is in a remote cell, whose policies this cell does not know.
        case decidedByRemoteCell
        /// No known cell hosts the account of the bus.
        case unreachable
    }

    /// A route to a bus: from an account, or by a rule.
    struct Route: Equatable {
        var account: AccountID
        /// The rule that forwards the events; nil for an account that puts events.
        var rule: String?
        var bus: BusAddress
        var verdict: Verdict
        /// The number of the statement that decided, from 1, with its Sid.
        var statement: String?
        var link: AccountLink
        /// The queue or function of another account, if the route leads there from ``bus``.
        var target: String?
    }

    struct Place: Equatable {
        var bus: BusAddress
        /// Whether this cell hosts the account. The store keeps the buses of removed accounts.
        var isHosted = true
        var from: [Route] = []
        var to: [Route] = []
        /// The routes to queues, dead-letter queues and functions of other accounts.
        var targets: [Route] = []
        var sources: [OutsideSource] = []
    }

    private(set) var places: [Place] = []
    /// Whether routes are missing because there were too many.
    private(set) var isCutOff = false
    let filter: BusMapFilter
    /// Where the account is that the filter names.
    let home: AccountLink?

    /// The most routes, because a map is for people.
    static let maximumRoutes = 10_000
    private static let maximumAccountsPerBus = 1_000
    private var routeCount = 0
    private let known: AccountList

    /// Lists the accounts when a policy first needs them, once for all copies of a map.
    private final class AccountList {
        private let links: any AccountLinks
        /// One more than the maximum for a bus, because its owner may be among them.
        private(set) lazy var first: ArraySlice<AccountID> = links.knownAccounts.prefix(
            BusMap.maximumAccountsPerBus + 1
        )

        init(_ links: any AccountLinks) { self.links = links }
    }

    /// Creates a map without buses.
    init(links: any AccountLinks, filter: BusMapFilter) {
        self.filter = filter
        home = filter.account.map { links.link(to: $0) }
        known = AccountList(links)
    }

    /// Adds a bus with its routes. `explain` evaluates the policies in force. `isStopped` tells whether a withdrawal or a
    /// guardrail lets nothing go to a target of a rule.
    mutating func add(
        _ bus: Bus,
        at address: BusAddress,
        _ state: CatalogState,
        _ links: any AccountLinks,
        isStopped: (Target, _ rule: String) -> Bool,
        explain: (AccessQuestion) -> AccessExplanation?
    ) {
        guard !isCutOff else { return }
        var place = Place(bus: address, isHosted: state.accounts.contains(address.account))
        guard place.isHosted else {
            if filter.matches(address) { places.append(place) }
            return
        }
        for account in candidates(bus, at: address) {
            let link = links.link(to: account)
            guard isWanted(link, links), let route = decidedRoute(account, to: address, over: link, explain) else {
                continue
            }
            place.from.append(route)
        }
        place.to = routes(state, from: address, links, isStopped, explain)
        place.targets = targetRoutes(state, from: address, links, explain)
        let isClosed = bus.policy != nil && filter.matches(address)
        if !place.from.isEmpty || !place.to.isEmpty || !place.targets.isEmpty || isClosed { places.append(place) }
    }

    /// Adds the sources that bring events from outside to the buses of accounts.
    mutating func add(_ sources: [OutsideSource]) {
        var indices = Dictionary(uniqueKeysWithValues: zip(places.map(\.bus), places.indices))
        if routeCount + sources.count > Self.maximumRoutes { isCutOff = true }
        for source in sources.prefix(Self.maximumRoutes - routeCount) {
            let index = indices[source.bus] ?? places.count
            if index == places.count { places.append(Place(bus: source.bus)) }
            indices[source.bus] = index
            places[index].sources.append(source)
            routeCount += 1
        }
        places = places.map { (arn: $0.bus.arn, place: $0) }.sorted { $0.arn < $1.arn }.map(\.place)
    }

    /// Whether a route over a link is wanted.
    private func isWanted(_ link: AccountLink, _ links: any AccountLinks) -> Bool {
        guard let cell = filter.cell else { return true }
        switch link {
        case .local: return links.ownCell == cell
        case .remote(let name, _): return name == cell
        case .unknown: return false
        }
    }

    /// The other accounts that a policy may allow: those that it names, or all accounts if it names everyone.
    private func candidates(_ bus: Bus, at address: BusAddress) -> [AccountID] {
        guard let text = bus.policy, let document = try? PolicyDocument(parsing: text, mode: .stored) else { return [] }
        var found: Set<AccountID> = []
        for statement in document.statements {
            guard let principals = statement.principals else { continue }
            if principals.isNegated || principals.names.contains(.everyone) { found.formUnion(known.first) }
            for case .aws(let name) in principals.names {
                if let account = AccountID(name) ?? ARN(name).flatMap({ AccountID($0.account) }) {
                    found.insert(account)
                }
            }
        }
        found.remove(address.account)
        return Array(found.filter { filter.matches(address, and: $0) }.sorted().prefix(Self.maximumAccountsPerBus))
    }

    private mutating func decidedRoute(
        _ account: AccountID,
        to bus: BusAddress,
        over link: AccountLink,
        _ explain: (AccessQuestion) -> AccessExplanation?
    ) -> Route? {
        guard routeCount < Self.maximumRoutes else {
            isCutOff = true
            return nil
        }
        routeCount += 1
        let question = AccessQuestion(
            principal: "arn:\(ARN.partition(of: bus.region)):iam::\(account):root",
            action: "events:PutEvents",
            resource: bus.arn
        )
        guard let explanation = explain(question) else { return nil }
        return Route(
            account: account,
            bus: bus,
            verdict: Self.verdict(explanation),
            statement: explanation.statement.map { place in
                "statement \(place.index + 1)" + (place.sid.map { " (\"\($0)\")" } ?? "")
            },
            link: link
        )
    }

    /// If only conditions fail, events that meet them can still pass.
    private static func verdict(_ explanation: AccessExplanation) -> Verdict {
        if explanation.verdict.isAllowed { return .allowed }
        let misses = explanation.lines.filter { $0.hasPrefix("  ") }.map { $0.drop { $0 == " " } }
        let isConditional = !misses.isEmpty && misses.allSatisfy { $0.hasPrefix("condition ") }
        return isConditional ? .conditional(misses.map(String.init)) : .denied
    }

    private mutating func targetRoutes(
        _ state: CatalogState,
        from bus: BusAddress,
        _ links: any AccountLinks,
        _ explain: (AccessQuestion) -> AccessExplanation?
    ) -> [Route] {
        var found: [Route] = []
        for name in state.ruleNames(on: bus) {
            guard let rule = try? state.existingRule(name, on: bus), rule.state != .disabled else { continue }
            let uses = rule.targets.flatMap { target -> [(arn: String?, role: String?)] in
                let letters = target.definition["DeadLetterConfig"]?.object?["Arn"]?.string
                return [(target.arn, target.definition["RoleArn"]?.string), (letters, nil)]
            }
            for case (let arn?, let role) in uses {
                guard let owner = RuleTarget.owner(ofQueueOrFunction: arn), owner != bus.account else { continue }
                let link = links.link(to: owner)
                guard filter.matches(bus, and: owner), isWanted(link, links) else { continue }
                guard routeCount < Self.maximumRoutes else {
                    isCutOff = true
                    return found
                }
                let action = ARN(arn)?.service == "sqs" ? "sqs:SendMessage" : "lambda:InvokeFunction"
                let question = AccessQuestion(delivery: action, to: arn, by: name, on: bus, role: role)
                // A resource that neither this cell nor another decides about is at an external service.
                guard let answer = explain(question), link != .unknown || answer.isOpen else { continue }
                var verdict: Verdict = answer.verdict.isAllowed ? .allowed : .denied
                if answer.isOpen { verdict = link == .unknown ? .unreachable : .decidedByRemoteCell }
                routeCount += 1
                found.append(
                    Route(account: bus.account, rule: name, bus: bus, verdict: verdict, link: link, target: arn)
                )
            }
        }
        return found
    }

    private mutating func routes(
        _ state: CatalogState,
        from bus: BusAddress,
        _ links: any AccountLinks,
        _ isStopped: (Target, _ rule: String) -> Bool,
        _ explain: (AccessQuestion) -> AccessExplanation?
    ) -> [Route] {
        var found: [Route] = []
        for name in state.ruleNames(on: bus) {
            guard let rule = try? state.existingRule(name, on: bus), rule.state != .disabled else { continue }
            for target in rule.targets {
                guard let end = BusAddress(arn: target.arn) else { continue }
                let link = links.link(to: end.account)
                guard filter.matches(bus, and: end.account, end), isWanted(link, links) else { continue }
                var route: Route?
                if let subscription = target.subscription, link == .local || subscription.isVoid {
                    // The target's bus needs no statement for a role of its own account.
                    let terms: [String] = ["the subscription of \(end.account) is active"]
                    let verdict: Verdict = subscription.isVoid ? .denied : .conditional(terms)
                    route = Route(account: bus.account, bus: end, verdict: verdict, link: link)
                } else if link == .local, end.account != bus.account {
                    route = decidedRoute(bus.account, to: end, over: link, explain)
                } else {
                    let verdict: Verdict =
                        switch link {
                        case .local: .allowed
                        case .remote: .decidedByRemoteCell
                        case .unknown: .unreachable
                        }
                    route = Route(account: bus.account, bus: end, verdict: verdict, link: link)
                }
                if let author = state.author(of: target, rule: name, on: bus), link == .local,
                    author.account != end.account,
                    let own = decidedRoute(author.account, to: end, over: link, explain), own.verdict != .allowed,
                    route?.verdict != .denied
                {
                    route?.verdict = own.verdict
                    route?.statement = own.statement
                }
                if isStopped(target, name) {
                    route?.verdict = .denied
                    route?.statement = nil
                }
                route?.rule = name
                if let route { found.append(route) }
            }
        }
        return found
    }
}
