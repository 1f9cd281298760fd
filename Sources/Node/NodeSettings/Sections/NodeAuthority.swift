extension NodeConfiguration {
    /// The PEM files of the intermediate CA with which a cell issues certificates to its members and to those of other cells.
    package struct NodeAuthority: Sendable {
        package var certificate: String
        package var key: String

    }
}
