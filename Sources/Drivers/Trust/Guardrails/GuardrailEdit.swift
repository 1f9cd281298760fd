import AccessPolicy

/// A change of a guardrail that keeps what it does not name. So edits of different attachments can be made in any order.
package struct GuardrailEdit: Sendable {
    package let name: String
    /// The new policy; nil keeps the present one.
    package let document: String?
    /// The policy that the operator has seen, or an empty text for none. If set, no other is replaced.
    private let expectedDocument: String?
    package let attaching: [Guardrail.Attachment]
    package let detaching: [Guardrail.Attachment]

    package init(
        name: String,
        document: String?,
        replacing expectedDocument: String? = nil,
        attaching: [Guardrail.Attachment] = [],
        detaching: [Guardrail.Attachment] = []
    ) {
        self.name = name
        self.document = document
        self.expectedDocument = expectedDocument
        self.attaching = attaching
        self.detaching = detaching
    }

    /// The guardrail after the edit. Only a detachment can leave it without attachments.
    package func applied(to former: Guardrail?) throws(TrustRefusal) -> Guardrail {
        if let both = attaching.first(where: detaching.contains) {
            throw TrustRefusal("\(both) cannot be both attached and detached", status: 400)
        }
        let attachments: [Guardrail.Attachment] = (former?.attachments ?? []).filter { !detaching.contains($0) }
        let result: Guardrail
        if let document {
            try requireExpected(former?.document ?? "", orElse: document)
            result = Guardrail(name: name, attachments: attachments + attaching, document: document)
        } else if let former {
            result = former.attached(to: attachments + attaching)
        } else {
            throw TrustRefusal("there is no guardrail \(name.prefix(64)); a new one needs a policy", status: 404)
        }
        let isDetached: Bool = former != nil && result.attachments.isEmpty && !detaching.isEmpty
        guard isDetached || !result.attachments.isEmpty else {
            throw TrustRefusal("it would bind nobody: attach it to an organization, a path or an account", status: 400)
        }
        // A stored policy stays in force even if a new one could not be like it.
        if let fault = result.attachmentFault ?? (document == nil ? nil : result.contentFault) {
            throw TrustRefusal(fault, status: 400)
        }
        return result
    }

    /// Whether a guardrail has all that the edit names.
    func holds(for guardrail: Guardrail?) -> Bool {
        guard let guardrail else { return false }
        return (document ?? guardrail.document).utf8.elementsEqual(guardrail.document.utf8)
            && attaching.allSatisfy(guardrail.attachments.contains)
            && !detaching.contains(where: guardrail.attachments.contains)
    }

    private func requireExpected(_ present: String, orElse wanted: String) throws(TrustRefusal) {
        guard let expectedDocument,
            ![expectedDocument, wanted].contains(where: { $0.utf8.elementsEqual(present.utf8) })
        else { return }
        throw TrustRefusal("nothing is changed, because somebody has changed the policy meanwhile; repeat the command")
    }
}
