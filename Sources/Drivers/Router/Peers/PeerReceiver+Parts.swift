import Cluster
import EventModel
import Membership
import SansIO

extension PeerReceiver {
    /// Handles a part of a large frame. Returns false for anything else, and for a sender that is no node.
    func takePart(_ bytes: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) -> Bool
    {
        guard FramePart.isPart(bytes), let node = NodeIdentity(identity, trustDomain: settings.trustDomain) else {
            return false
        }
        // A node that takes no events refuses any frame, and the sender should hear that with its first part.
        let isRefusing = !router.isServing || router.isDraining
        switch isRefusing ? .complete([]) : parts.add(bytes, from: node, payer: payer(for: CellIdentity(of: node))) {
        case .incomplete(let reply): completion(reply.encoded)
        case .complete(let frame): answer(frame, from: identity) { completion(FramePart.Reply.answered($0).encoded) }
        }
        return true
    }
}
