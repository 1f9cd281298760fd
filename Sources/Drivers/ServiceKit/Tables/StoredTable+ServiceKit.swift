extension StoredTable {
    package static let ofServiceKit: [StoredTable] = [
        StoredTable(CallMemory.keyPrefix, .goesBack), StoredTable(CredentialSealer.rowKey, .staysLatest),
    ]
}
