import EventModel

/// A change of the shared settings. It decides what the change would do, for commands and files, in a cell and on a single node.
package struct SettingsChange: Sendable {
    /// One consequence of a changed entry of the cell state.
    package struct Harm: Equatable, Sendable {
        package enum Kind: Sendable { case outage, loss, unchecked }

        /// The setting, such as `relay`.
        package let setting: String
        package let kind: Kind
        /// Whether the change takes back what the operator has granted to some accounts. An edit of a file does that without a
        /// confirmation, so that access can always be revoked.
        package let isWithdrawal: Bool
        package let text: String
    }

    /// How the operator has asked for a change.
    package enum Origin: Sendable {
        /// `config set`, `config unset` or `config reload --overwrite`.
        case command
        /// A reload of edited files.
        case edit
    }

    let before: NodeConfiguration
    let after: NodeConfiguration
    /// The accounts that no file declares afterwards.
    let removedAccounts: [AccountID]
    /// The settings that change.
    let names: [String]

    /// Whether a setting within one of these sections changes. The facts for other settings need not be gathered.
    package func touches(_ sections: String...) -> Bool {
        names.contains { name in sections.contains(where: name.isWithin) }
    }

    package var removedRegions: [String] { before.regions.filter { !after.regions.contains($0) } }

    static func isBus(_ arn: ARN) -> Bool { arn.service == "events" && arn.resource.hasPrefix("event-bus/") }

    static func naming(_ accounts: [CellUse.Account]) -> String { ChangePlan.naming(accounts.map(\.id)) }
}

extension SettingsChange.Harm {
    package func needsConsent(from origin: SettingsChange.Origin) -> Bool { origin == .command || !isWithdrawal }

    /// Why a reload has left the setting as it was.
    package var refusal: String { "not applied, because \(text). To confirm that, run `busbar config reload --yes`" }
}

extension ChangePlan {
    package init(_ harms: [SettingsChange.Harm], from origin: SettingsChange.Origin) {
        self.init()
        for harm in harms {
            guard harm.needsConsent(from: origin) else {
                steps.append("Note: \(harm.text)")
                continue
            }
            switch harm.kind {
            case .outage: outages.append(harm.text)
            case .loss: losses.append(harm.text)
            case .unchecked: missing.append(harm.text)
            }
        }
    }

    /// The response to a request for this change that is not confirmed.
    package var unconfirmed: TrustRefusal {
        precondition(isHarmful, "only harm needs a confirmation")
        let advice: String = #"To confirm that, send "confirmed": true, or add --yes to the command"#
        return TrustRefusal((lines + [advice]).joined(separator: " "), status: TrustRefusal.unconfirmedStatus)
    }
}
