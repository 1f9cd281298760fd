/// How the free space of a disk is divided: a reserve for each account, a margin, and the rest for whoever needs it.
struct DiskRoom {
    /// What each account may store, whatever the others do.
    let reserve: Int
    /// The free bytes beyond the reserves of the other accounts.
    let unreserved: Int
    /// The part of them that accounts may take beyond their reserves. The rest is a margin for the store, which grows in steps.
    let open: Int

    static let maximumReserve: Int = 64 << 20
    /// The default size of a journal segment.
    private static let maximumMargin: Int = 64 << 20

    /// All reserves together take at most a quarter of the disk. They are set aside also while they are in use, which needs no
    /// look at each account.
    init(free: Int, used: Int, accounts: Int) {
        assert(free >= 0 && accounts >= 1, "\(accounts) accounts share \(free) bytes")
        let size: Int = free + max(0, used)
        let part: Int = min(Self.maximumReserve, size / 4 / accounts)
        // A full store refuses new data by itself, and lets the deliveries to small accounts go on.
        reserve = free == 0 ? max(part, 1 << 20) : part
        unreserved = max(0, free - (accounts - 1) * part)
        open = max(0, unreserved - min(Self.maximumMargin, size / 8))
    }
}
