import AWSWire
import Accounting
import EventModel
import Gateway
import NodeSettings
import SansIO
import SigV4

/// The handler of a gateway's API listeners. Requests of this cell's accounts go to its own API, and all others to the driver.
package final class GatewayEntrance: HTTPSenderDirectory {
    package let driver: GatewayDriver
    private let api: CellAPI
    private let errors: GatewayErrors

    init(_ driver: GatewayDriver, api: CellAPI, seed: UInt64) {
        (self.driver, self.api) = (driver, api)
        errors = GatewayErrors(seed: seed)
        driver.front = self
    }

    package var front: APIFront { api.front }

    package func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        // A request is relayed only once, so stale routes cannot form a loop.
        guard request.fault == nil, !(reply.carrier is GatewayClient),
            let owner: RequestOwner = RequestOwner(of: request, accountOfKey: { account(ofKey: $0) })
        else { return front.handle(request, reply) }
        if case .account(let account) = owner, hosting(of: account) == .serving { return front.handle(request, reply) }
        guard case .legacyKey = owner, request.largeUploadBytes > 0 else {
            return driver.relay(request, of: owner, reply)
        }
        // The proof of a legacy key needs the hash of the body.
        driver.side.run({ request.hashed(with: OpenSSLDigest()) }) { [driver] in driver.relay($0, of: owner, reply) }
    }

    /// An account of another cell counts only once it has signed on the connection. Anyone can invent ids for new accounts.
    package func sender(of fields: [HTTPField], claim: AnyObject?) -> HTTPSender {
        if let known = (claim as? ConnectionClaim)?.usage.account, let id = ClaimedKey.id(in: fields),
            driver.candidates(for: RequestOwner(keyID: id, account: account(ofKey: id))).contains(known)
        {
            return .known(account: known.number)
        }
        return front.sender(of: fields, claim: claim)
    }
}

extension GatewayEntrance: GatewayFront {
    package func hosting(of account: AccountID) -> AccountHosting { api.hosting(of: account) }

    package func account(ofKey id: String) -> AccountID? { front.keys[id]?.caller.account }

    package func keyTest(for request: HTTPRequest) -> KeyTest? {
        ClaimedKey.challenge(for: request, digest: front.digest).map { text, expected in
            KeyTest(text: text) { proof, account in KeyProof.matches(proof, expected(account)) }
        }
    }

    package func run(local request: HTTPRequest, _ reply: any HTTPReply) { front.handle(request, reply) }

    package func refuse(_ request: HTTPRequest, _ reply: any HTTPReply, because failure: GatewayFailure) {
        guard let response: HTTPResponse = errors.response(to: request, because: failure, front: front) else {
            return front.handle(request, reply)
        }
        reply.send(response)
    }

    package func account(of connection: any HTTPConnection) -> AccountID? {
        (connection.claim as? ConnectionClaim)?.usage.account
    }

    package func assign(_ connection: any HTTPConnection, to account: AccountID) {
        guard self.account(of: connection) != account else { return }
        switch front.ledger[account].claimConnection() {
        case .success(let claim): connection.claim = claim
        case .failure: connection.endSoon()
        }
    }
}
