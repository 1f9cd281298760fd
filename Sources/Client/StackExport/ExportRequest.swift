import EventModel
import SansIO
import StackCalls
import StackTemplates

/// What to export, and what the export must know besides the account.
package struct ExportRequest: Sendable {
    /// Without buses and names, everything is selected.
    package var buses: [String] = []
    /// Names in which `*` stands for any text.
    package var names: [String] = []
    /// Such names of resources that are left out.
    package var exceptions: [String] = []
    package var origin: ExportOrigin
    /// Tells which schedules have ended.
    package var now: Timestamp
    /// The ARNs of AWS's managed policies that Busbar has, in the partition `aws`.
    package var managedPolicies: Set<TextKey>
    package var limits: TemplateLimits = TemplateLimits()

    package init(origin: ExportOrigin, now: Timestamp, managedPolicies: Set<TextKey>) {
        self.origin = origin
        self.now = now
        self.managedPolicies = managedPolicies
    }

    var selectsEverything: Bool { buses.isEmpty && names.isEmpty }

    /// A bus or a group takes what it has along.
    func selects(_ name: String, in container: String? = nil) -> Bool {
        if Self.matches(name, names) { return true }
        guard let container else { return selectsEverything }
        return !excepts(container) && selects(container)
    }

    func excepts(_ name: String) -> Bool { Self.matches(name, exceptions) }

    static func matches(_ name: String, _ patterns: [String]) -> Bool {
        patterns.contains { (pattern: String) -> Bool in
            let parts: [ArraySlice<UInt8>] = Array(pattern.utf8).split(
                separator: UInt8(ascii: "*"),
                omittingEmptySubsequences: false
            )
            var rest: ArraySlice<UInt8> = Array(name.utf8)[...]
            guard parts.count > 1 else { return rest == parts[0] }
            guard rest.starts(with: parts[0]) else { return false }
            rest = rest.dropFirst(parts[0].count)
            for part in parts.dropFirst().dropLast() where !part.isEmpty {
                guard let found = rest.firstRange(of: part) else { return false }
                rest = rest[found.upperBound...]
            }
            return rest.reversed().starts(with: parts[parts.count - 1].reversed())
        }
    }
}

/// What serves the account. Each has resources that the others lack.
package enum ExportOrigin: Sendable {
    case aws
    case busbar
    case other

    /// Asks for something that only Busbar has. `caller` should not repeat a call, since emulators respond with a server error.
    package init(probing caller: any AWSCaller) {
        do throws(CallFailure) {
            _ = try ReadOnlyCaller(caller).call(.sources, "ListSources", ["Limit": 1])
            self = .busbar
        } catch {
            self = error.kind == .denied ? .busbar : .other
        }
    }
}

/// What one template of an export may have.
package struct TemplateLimits: Sendable {
    package var resources: Int = StackTemplate.maximumResources
    package var parameters: Int = 200
    package var outputs: Int = 200
    /// Of the resources and parameters. The rest of a template's size is for its remarks and outputs.
    package var bytes: Int = StackTemplate.maximumBytes / 2

    package init() {}
}
