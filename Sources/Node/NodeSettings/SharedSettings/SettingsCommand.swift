import EventModel
import Replication

/// What an operator asks of the shared settings.
package enum SettingsCommand: Sendable {
    /// A value of nil returns the setting to its default.
    case set(name: String, value: JSONValue?)
    case enableOffsite(OffsiteRequest)
    case disableOffsite
}

/// The arguments of `busbar backup enable`. What is nil stays as it is.
package struct OffsiteRequest: Sendable {
    package var url: String
    package var endpoint: String?
    package var region: String?
    package var key: SealedBucketKey?
    package var retentionDays: Int?
    package var intervalSeconds: Int?
    package var standby: [String]?

    package init(url: String) { self.url = url }
}

/// The valid result of a command, before it is stored.
package struct SettingsDraft: Sendable {
    package var state: CellState
    /// The names of the entries that the command is about.
    package var names: [String]
    /// Likely mistakes.
    package var warnings: [String] = []
}

/// The settings of a serving node.
package struct SettingsSnapshot: Sendable {
    package let state: CellState
    package let editor: SettingsEditor
    /// The settings that the node reads only when it begins to serve, and that have changed since.
    package let pending: [String]

    package init(state: CellState, editor: SettingsEditor, pending: [String]) {
        self.state = state
        self.editor = editor
        self.pending = pending
    }
}

/// What a stored command has done.
package struct SettingsOutcome: Sendable {
    /// The names of the settings that have another value now.
    package let changed: [String]
    /// The settings for which the node begins anew, or hands over.
    package let pending: [String]
    package let warnings: [String]

    /// `pending` are all settings that the node does not use yet.
    package init(_ draft: SettingsDraft, after former: CellState, pending: [String]) {
        changed = former.settings.edits(to: draft.state.settings).map(\.name)
        self.pending = draft.names.filter(pending.contains)
        warnings = draft.warnings
    }
}
