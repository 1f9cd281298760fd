import EventModel
import TypedInput

/// Warns of organizations that nothing can name, and of names that no account has.
package enum OrganizationAdvice {
    private static let longestCompared: Int = 128

    /// About the place into which an account is put.
    package static func all(on place: OrganizationPlace) -> [String] {
        let id: String = Advice.shown(place.id)
        guard let typed = TypedOrganization(place.id), typed.isPlain, typed.id == place.id else {
            let fixed: TypedOrganization? = TypedOrganization(id.hasPrefix("o-") ? id : "o-" + id)
            let fix: String = fixed.flatMap { $0.isPlain ? $0.id : nil } ?? "o-acme"
            return ["no guardrail can name the organization '\(id)': its ID must look like \(fix)"]
        }
        return place.paths.prefix(Advice.maximumCount).compactMap { (path: String) -> String? in
            if let typed = TypedOrganization(path), typed.isPlain, typed.id == place.id { return nil }
            return "no guardrail can name the path '\(Advice.shown(path))': it must look like \(id)/r-1/ou-2/"
        }
    }

    /// A question that proposes the account, organization or path that was meant; empty if none resembles the name.
    package static func proposal(for name: String, among known: [String]) -> String {
        guard name.utf8.count <= longestCompared else { return "" }
        // All organizations begin alike, and all accounts have one length, so only slips count.
        let similar: [String] = known.filter { abs($0.utf8.count - name.utf8.count) <= 1 }.sorted()
        let meant: String? = similar.first { Suggestion.distance($0.lowercased(), name.lowercased()) <= 1 }
        return meant.map { " Did you mean \($0)?" } ?? ""
    }
}
