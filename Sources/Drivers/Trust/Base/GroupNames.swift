/// The names of the cells that share the machines of the issuing cell (decision 78).
///
/// A gateway with such a name belongs to the group. Only the issuing cell gives a name and that grant.
package enum GroupNames {
    /// `ISSUER-b` to `ISSUER-z`.
    package static func further(than issuer: String) -> [String] {
        "bcdefghijklmnopqrstuvwxyz".map { "\(issuer)-\($0)" }
    }
}
