import Cluster
import EventModel
import IAM
import PeerProtocol
import Router
import SansIO
import Sessions

/// Finds the teams of a person, in this cell and in those to which it relays.
///
/// The result is only a menu, because the trust policy of each role decides. So other cells get the claims, and not the token.
package final class TeamFinder {
    struct Offer: Equatable {
        let account: AccountID
        let name: String
        let access: String
        let seconds: Int
    }

    private struct Person {
        let provider: String
        let clientID: String
        let subject: String
        let groups: [String]

        var json: JSONObject {
            [
                "provider": .string(provider), "clientId": .string(clientID), "subject": .string(subject),
                "groups": JSONValue(texts: groups),
            ]
        }
    }

    private static let method: String = "sts.findTeams"
    private static let maximumOffers: Int = 2_000
    private static let timeout: Duration = .seconds(3)

    /// The accounts of each other cell whose roles can be assumed here.
    package var otherCells: () -> [[AccountID]] = { [] }
    private let iam: IAMStore

    package init(_ iam: IAMStore) {
        self.iam = iam
        iam.router.calls.register(Self.method) { [weak self] call, respond in
            guard let self, let body = JSONObject(untrusted: call.body, maximumDepth: 4),
                let provider = body["provider"]?.string, let client = body["clientId"]?.string,
                let subject = body["subject"]?.string
            else { return respond(.rejected("The person cannot be read.")) }
            let groups: [String] = WebIdentity.texts(body["groups"])
            findHere(Person(provider: provider, clientID: client, subject: subject, groups: groups)) { offers in
                respond(.success(JSONValue.object(["teams": .array(offers.map { .object($0.json) })]).bytes))
            }
        }
    }

    /// `isComplete` is false if some cell has not responded.
    func find(
        _ identity: WebIdentity,
        of issuer: String,
        completion: @escaping (_ offers: [Offer], _ isComplete: Bool) -> Void
    ) {
        let person: Person = Person(
            provider: OIDCProvider.location(ofIssuer: issuer) ?? "",
            clientID: identity.audience,
            subject: identity.subject,
            groups: WebIdentity.texts(identity.claims["groups"])
        )
        let cells: [[AccountID]] = otherCells()
        var found: [Offer] = []
        var isComplete: Bool = true
        var open: Int = cells.count + 1
        let collect: ([Offer]?) -> Void = { offers in
            found += offers ?? []
            isComplete = isComplete && offers != nil
            open -= 1
            if open == 0 { completion(found.sorted { ($0.name, $0.account) < ($1.name, $1.account) }, isComplete) }
        }
        findHere(person, completion: collect)
        for accounts in cells { ask(cellOf: accounts, about: person, completion: collect) }
    }

    private func findHere(_ person: Person, completion: @escaping ([Offer]) -> Void) {
        let groups: Set<TextKey> = Set(person.groups.map { TextKey($0) })
        var offers: [Offer] = []
        iam.router.clock.inPieces(Array(iam.router.catalog.state.accounts)[...], for: .node, of: 32) { [iam] account in
            for team in iam.teams(of: account)
            where team.provider == person.provider && team.clientID == person.clientID {
                guard offers.count < Self.maximumOffers,
                    team.subjects.contains(person.subject)
                        || team.groups.contains(where: { groups.contains(TextKey($0)) })
                else { continue }
                offers.append(
                    Offer(account: account, name: team.name, access: team.access.rawValue, seconds: team.sessionSeconds)
                )
            }
        } then: {
            completion(offers)
        }
    }

    /// A call is addressed to an account, and fails while that one is suspended or moves. So it goes to several.
    private func ask(cellOf accounts: [AccountID], about person: Person, completion: @escaping ([Offer]?) -> Void) {
        guard let forwarder = iam.router.forwarder, !accounts.isEmpty else { return completion([]) }
        let places: [Int] = Set([0, accounts.count / 2, accounts.count - 1]).sorted()
        let body: [UInt8] = JSONValue.object(person.json).bytes
        var open: Int = places.count
        for place in places {
            let frame: CallFrame = CallFrame(method: Self.method, account: accounts[place], source: nil, body: body)
            forwarder.call(frame, timeout: Self.timeout, isIdempotent: true) { result in
                guard open > 0 else { return }
                let offers: [Offer]? = Self.offers(in: result, of: Set(accounts))
                open = offers == nil ? open - 1 : 0
                if open == 0 { completion(offers) }
            }
        }
    }

    /// A cell speaks only for the accounts that it hosts.
    private static func offers(in result: Result<[UInt8], CallFailure>, of accounts: Set<AccountID>) -> [Offer]? {
        switch result {
        case .success(let body):
            return JSONObject(untrusted: body, maximumDepth: 4)?["teams"]?.array?.prefix(maximumOffers)
                .compactMap { $0.object.flatMap(Offer.init) }.filter { accounts.contains($0.account) }
        // A cell of an earlier release has no teams.
        case .failure(let failure): return failure.code == .unsupported ? [] : nil
        }
    }
}

extension TeamFinder.Offer {
    fileprivate init?(_ object: JSONObject) {
        guard let account = object["account"]?.string.flatMap({ AccountID($0) }), let name = object["name"]?.string,
            let access = object["access"]?.string, let seconds = object["seconds"]?.integer
        else { return nil }
        self.init(account: account, name: name, access: access, seconds: seconds)
    }

    var json: JSONObject {
        [
            "account": .string(account.description), "name": .string(name), "access": .string(access),
            "seconds": .integer(seconds), "role": .string("arn:aws:iam::\(account):role\(Team.path)\(name)"),
        ]
    }
}
