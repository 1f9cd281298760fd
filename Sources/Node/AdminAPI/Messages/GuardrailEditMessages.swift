import AccessPolicy
import NodeSupport
import Trust

/// The request of `POST /guardrails/edit` and `POST /guardrails/preview`.
package struct GuardrailEditInput: AdminBody {
    package static let usage: String = usage(
        #"{"name": NAME, "policy": TEXT, "expectedPolicy": TEXT, "attach": [TARGET, ...], "detach": [TARGET, ...]}"#
    )
    package static let isClosed: Bool = true
    package var name: String
    /// The text of the new document. Without it, the present one stays.
    package var policy: String?
    /// The only document that `policy` may replace; empty for a new guardrail.
    package var expectedPolicy: String?
    package var attach: [String]?
    package var detach: [String]?

    package init(name: String, policy: String?, attach: [String], detach: [String]) {
        self.name = name
        self.policy = policy
        self.attach = attach
        self.detach = detach
    }

    /// Throws an `AdminRefusal` for a text that is no attachment.
    package func edit() throws -> GuardrailEdit {
        GuardrailEdit(
            name: name,
            document: policy,
            replacing: expectedPolicy,
            attaching: try GuardrailInput.attachments(attach ?? []),
            detaching: try GuardrailInput.attachments(detach ?? [])
        )
    }
}

/// The response to `POST /guardrails/preview`.
package struct GuardrailPreview: AdminOutput, JSONRecord {
    /// The guardrail before the edit; absent for a new one.
    package var present: GuardrailListing.Item?
    /// One sentence for each new attachment that binds no known account.
    package var unmatched: [String]
    /// The routes that would open in this cell, one line each.
    package var opened: [String]
}

extension GuardrailListing.Item {
    package var guardrail: Guardrail {
        var guardrail = Guardrail(
            name: name,
            attachments: attachments.compactMap { Guardrail.Attachment($0) },
            document: policy
        )
        guardrail.bindsOwnWorkAsRoot = bindsOwnWorkAsRoot == true
        return guardrail
    }
}
