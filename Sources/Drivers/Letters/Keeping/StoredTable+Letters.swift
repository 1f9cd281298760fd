import ServiceKit

extension StoredTable {
    package static let ofLetters: [StoredTable] = [
        StoredTable(KeepOptOut.self), StoredTable(LetterRetention.self), StoredTable(MissingPeriods.self),
    ]
}
