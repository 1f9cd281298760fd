import Cluster
import EventModel
import Membership
import PeerProtocol
import SansIO

extension MembershipDriver {
    /// Answers another node's full-state sync; false for any other request.
    func answerSync(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        guard request.target == MembershipSync.path, let peer = request.connection.clientIdentity else { return false }
        switch answerSync(request.body, from: peer) {
        case .answer(let body): reply.send(HTTPResponse(status: 200, body: body))
        case .notANode: reply.send(HTTPResponse(status: 403))
        case .refused: reply.send(HTTPResponse(status: 400))
        }
        return true
    }
}

extension EdgeClaimant {
    /// Adds the claim of the edge to the greetings of its uplinks.
    func greet(with keeper: UplinkKeeper, for accounts: @escaping () -> [AccountID]) {
        keeper.presence = { [self] dialled in presence(accounts: accounts(), dialled: dialled) }
        onChange = { [weak keeper] in keeper?.announce() }
        keeper.onHeldClaim = { [self] in heard($0) }
    }
}
