import EventModel
import JSONRecords
import Membership
import SansIO

/// Both the request and the response with which an edge and its cell compare the edge's labels.
struct LabelExchange: JSONRecord, Sendable {
    /// The sender's statement, without a signature.
    var statement: RegistryStatement?

    static let path: String = "/peer/v1/edge-labels"
}

/// An edge keeps its encrypted labels, so that they return after a restore of its cell even if no other cell has them.
extension GroupKeeper {
    private func labels(ofEdge name: String) -> RegistryStatement? {
        book[GroupBook.Kind.labels.key(name)].map {
            RegistryStatement(key: $0.key, changed: $0.version.changed, revised: 0, body: $0.body)
        }
    }

    /// What the cell and an edge compare; nil without a statement.
    func labelDigest(ofEdge name: String) -> String? { book[GroupBook.Kind.labels.key(name)]?.version.digest }

    func serveEdges() {
        link.serve(LabelExchange.path, to: [.edge]) { [weak self] caller, body, respond in
            guard let self, let request = LabelExchange(untrustedJSON: body) else {
                return respond(TrustRefusal("the request is malformed").response)
            }
            take(request.statement, of: caller.node) { error in
                if let error { return respond(TrustRefusal.unavailable("\(error)").response) }
                let response: LabelExchange = LabelExchange(statement: self.labels(ofEdge: caller.node))
                respond(HTTPResponse(status: 200, body: response.jsonBytes))
            }
        }
    }

    /// Only this cell can have encrypted the statement, so it needs no signature, and outlasts every CA.
    private func take(_ offer: RegistryStatement?, of edge: String, completion: @escaping ((any Error)?) -> Void) {
        guard let offer, offer.key == GroupBook.Kind.labels.key(edge) else { return completion(nil) }
        guard let cipher = node.labelCipher, let key = issuer?.usableSigner(.node)?.key else {
            return completion(JoinFailure("it lacks its store key or its node CA"))
        }
        guard cipher.open(offer) != nil else { return completion(nil) }
        let draft: RegistryStatement = RegistryStatement(
            key: offer.key,
            changed: offer.version.changed,
            revised: 0,
            body: offer.body
        )
        guard book[draft.key].map({ $0.version < draft.version }) ?? true else { return completion(nil) }
        adopt { [self] error in
            if let error { return completion(error) }
            relay.update({ try $0.insert(draft.signed(by: key)) }, completion: completion)
        }
    }

    /// Takes the digest with which the enrolling cell has responded to this edge's report. Returns whether it differs, so that the
    /// next report repeats an exchange that fails.
    package func heard(labels digest: String?) -> Bool {
        let name: String = relay.context.cell.cell
        guard case .edge = role, digest != labelDigest(ofEdge: name) else { return false }
        guard !isComparingLabels else { return true }
        isComparingLabels = true
        link.call(LabelExchange.path, LabelExchange(statement: labels(ofEdge: name)), timeout: .seconds(120)) {
            [self] (result: Result<LabelExchange, TrustRefusal>) in
            guard isRunning, case .success(let response) = result, let statement = response.statement,
                statement.key == GroupBook.Kind.labels.key(name)
            else { return isComparingLabels = false }
            // The cell has seen the edge's statement, so its own is the one that counts.
            relay.update({ try $0.replace(statement) }, completion: { [self] _ in isComparingLabels = false })
        }
        // A cell without a statement may run an earlier release, which no repetition helps.
        return digest != nil
    }
}
