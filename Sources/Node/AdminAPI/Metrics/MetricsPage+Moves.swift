import AccountMigration

extension MetricsPage {
    mutating func add(_ moves: AccountMoves) {
        single(
            "busbar_accounts_frozen",
            moves.frozen.count
        )
    }
}
