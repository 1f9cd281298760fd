import AdminAPI
import EventModel
import NodeSettings
import NodeSupport

/// The plans of all cells for a change of settings, so that the operator is asked once, and before any cell changes.
struct SettingsReview {
    private(set) var plan: ChangePlan = ChangePlan()
    /// The admin addresses of the cells that need a confirmation.
    private var harmed: Set<String> = []

    /// For a change that nobody has confirmed.
    init() {}

    /// Plans `config set`, or `config unset` for a value of nil.
    init(setting name: String, to value: JSONValue?, at clients: [AdminClient]) throws {
        var input: SettingsPreviewInput = try .with { $0.name = name }
        input.value = value
        for client in clients {
            do {
                add(try client.call(\.previewSettings, input).plan, of: client)
            } catch let failure as AdminClient.Failure where failure.status == 404 {
                // A development node has no settings at all, and the request itself says so.
            }
        }
    }

    /// Plans a reload. A cell that cannot do that now is left out: it still applies its certificates, and it holds back any harm.
    init(reloading clients: [AdminClient], overwrites: Bool) throws {
        for client in clients {
            do {
                let member: String? = overwrites ? try client.call(\.cell).node : nil
                add(try client.call(\.previewSettings, .with { $0.overwriteFrom = member }).plan, of: client)
            } catch is AdminClient.Failure {}
        }
    }

    private mutating func add(_ part: ChangePlan, of client: AdminClient) {
        plan.merge(part)
        if part.isHarmful { harmed.insert(client.address) }
    }

    /// Prints the plan, and throws if it is harmful and the operator does not agree.
    func confirm(yes: Bool) throws { try Confirmation.review(plan, question: "Make this change?", yes: yes) }

    /// The field `confirmed` of the request to a cell.
    func confirmation(for client: AdminClient) -> Bool? { harmed.contains(client.address) ? true : nil }

    /// Sets a setting in one cell, or unsets it for a value of nil.
    func store(_ value: JSONValue?, as name: String, at client: AdminClient) throws -> SettingsChangeView {
        guard let value else {
            var input: UnsetInput = try .with { $0.name = name }
            input.confirmed = confirmation(for: client)
            return try client.call(\.unsetSetting, input)
        }
        var input: SetInput = try .with { $0.name = name }
        input.value = value
        input.confirmed = confirmation(for: client)
        return try client.call(\.setSetting, input)
    }
}
