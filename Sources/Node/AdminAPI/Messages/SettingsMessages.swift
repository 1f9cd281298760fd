import EventModel
import NodeSettings
import NodeSupport
import Replication

package struct SettingsView: AdminView {
    package struct Entry: JSONFields {
        package var name: String
        /// Numbers and truth values are strings.
        package var value: JSONValue
    }

    package var settings: [Entry]
    /// The settings that are stored, but that the node does not use before it begins anew or hands over.
    package var pending: [String]
}

package struct SettingsHistoryView: AdminView {
    package struct Change: JSONFields {
        package var time, author, name: String
        /// JSON, which may be cut off; nil for the default.
        package var before, after: String?
    }

    package var changes: [Change]
}

package struct SetInput: AdminBody {
    package static let usage: String = usage(#"{"name": NAME, "value": VALUE}, optionally with "confirmed""#)
    package static let isClosed: Bool = true
    package var name: String
    package var value: JSONValue?
    package var confirmed: Bool?

    /// A value that is refused may be a secret, so the audit log has only those that cannot be one.
    mutating func hideSecrets() {
        let isPlain: Bool =
            SharedSettings.covers(name) && !["services", "functions", "mqtt", "offsite"].contains(where: name.isWithin)
        if !isPlain || value?.text.contains("PRIVATE KEY") == true, value != nil {
            value = .string(SettingChange.hidden)
        }
    }
}

package struct UnsetInput: AdminBody {
    package static let usage: String = usage(#"{"name": NAME}, optionally with "confirmed""#)
    package static let isClosed: Bool = true
    package var name: String
    package var confirmed: Bool?
}

/// Asks what `POST /config/set`, `/config/unset` or `/config/reload` would do with the same fields.
package struct SettingsPreviewInput: AdminBody {
    package static let usage: String = usage(
        #"{"name": NAME, "value": VALUE}, {"name": NAME}, {"overwriteFrom": NODE} or {}"#
    )
    package static let isClosed: Bool = true
    /// Nil for a reload.
    package var name: String?
    package var value: JSONValue?
    package var overwriteFrom: String?

    /// Nil for a reload.
    package func command() throws -> SettingsCommand? {
        guard name == nil ? value == nil : overwriteFrom == nil else { throw AdminRefusal(Self.usage) }
        return name.map { .set(name: $0, value: value) }
    }
}

/// A ``ChangePlan`` as a response.
package struct PlanView: AdminView {
    var outages, losses, missing, steps: [String]

    package init(_ plan: ChangePlan) {
        outages = plan.outages
        losses = plan.losses
        missing = plan.missing
        steps = plan.steps
    }

    package var plan: ChangePlan {
        var plan: ChangePlan = ChangePlan()
        plan.outages = outages
        plan.losses = losses
        plan.missing = missing
        plan.steps = steps
        return plan
    }
}

package struct SettingsChangeView: AdminView {
    package struct Member: JSONFields {
        package var name: String
        /// Why its access is not confirmed.
        package var problem: String?
        /// Whether it uses the credentials in its own file.
        package var ownCredentials: Bool
    }

    package var changed: [String]
    /// The settings of this request for which the node now begins anew or hands over.
    package var pending: [String]
    package var warnings: [String]
    /// Who has checked access to the bucket.
    package var members: [Member]?
}

package struct EnableOffsiteInput: AdminBody {
    package static let usage: String = usage(
        #"{"url": URL}, optionally with "endpoint", "region", "accessKeyId", "secretAccessKey", "roots", "#
            + #""retentionDays", "intervalSeconds", "standby" and "force""#
    )
    package static let isClosed: Bool = true
    package var url: String
    package var endpoint, region, accessKeyId, secretAccessKey, roots: String?
    package var retentionDays, intervalSeconds: Int?
    package var standby: [String]?
    /// Whether to go on if other members do not confirm their access.
    package var force: Bool?

    mutating func hideSecrets() {
        secretAccessKey = nil
        roots = nil
        // A URL that is refused may contain a password.
        if url.contains("@") { url = SettingChange.hidden }
        if endpoint?.contains("@") == true { endpoint = SettingChange.hidden }
    }
}

package struct DisableOffsiteInput: AdminBody {
    package static let usage: String = usage("{}")
    package static let isClosed: Bool = true
}
