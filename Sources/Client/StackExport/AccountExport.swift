import SansIO
import StackCalls
import StackResources

/// Why an export has no result.
package struct ExportFailure: Error, Equatable, CustomStringConvertible {
    package let description: String
}

/// The event routing of an account and region as templates that deploy into any other.
package struct AccountExport: Sendable {
    /// In the order of their deployment. There is none if nothing can move.
    package let templates: [ExportedTemplate]
    package let remarks: [ExportRemark]

    /// Whether every call has succeeded.
    package var isComplete: Bool { !remarks.contains { $0.kind == .unread } }

    /// Only reads. The same resources always give the same text.
    package init(_ request: ExportRequest, from source: ResourceSite) throws(ExportFailure) {
        let caller: ReadOnlyCaller = ReadOnlyCaller(source.caller)
        var site: ResourceSite = source
        site.caller = caller
        let found: RemarkList = RemarkList()
        var reader: AccountReader = AccountReader(site: site, caller: caller, request: request, remarks: found)
        let arrangement: Arrangement
        do throws(CallFailure) {
            try reader.read()
            arrangement = Arrangement(reader.inventory, site: site, remarks: found)
            try Surroundings(site: site, request: request, listing: reader.listing, remarks: found)
                .note(around: arrangement.resources)
        } catch {
            throw ExportFailure(description: error.message)
        }
        templates = TemplatePacker(arrangement, site: site, limits: request.limits, remarks: found).templates
        remarks = found.sorted
        // A refused call may have hidden what a word names.
        if isComplete { try Self.checkWords(of: request, against: reader) }
    }

    /// A typing mistake would otherwise export too little, or too much.
    private static func checkWords(of request: ExportRequest, against reader: AccountReader) throws(ExportFailure) {
        let selected: [ResourceAddress] = reader.selected
        let excepted: [ResourceAddress] = Array(reader.inventory.gaps.keys)
        var unused: [String] = []
        for bus in request.buses where !selected.contains(ResourceAddress(.bus, bus)) {
            if !selected.contains(ResourceAddress(.retainedBus, bus)) { unused.append("--bus \(bus)") }
        }
        for name in request.names where !selected.contains(where: { ExportRequest.matches($0.name, [name]) }) {
            unused.append("--name \(name)")
        }
        for name in request.exceptions where !excepted.contains(where: { ExportRequest.matches($0.name, [name]) }) {
            unused.append("--except \(name)")
        }
        guard !unused.isEmpty else { return }
        let place: String = "the account \(reader.site.account) in \(reader.site.region)"
        throw ExportFailure(description: "nothing in \(place) matches \(unused.joined(separator: ", "))")
    }
}
