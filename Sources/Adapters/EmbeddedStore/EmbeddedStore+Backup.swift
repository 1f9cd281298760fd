import StorePorts

extension EmbeddedStore {
    /// Copies the store into a new directory while it is in use. The copy contains everything that was acknowledged before the
    /// call, and ``Backup`` turns it into a data directory.
    ///
    /// A failure leaves nothing behind. If the process ends meanwhile, the next opening of the store removes the rest.
    ///
    /// - Parameters:
    ///   - directory: an absolute path outside of the data directory, where nothing is but perhaps an empty directory.
    ///   - origin: the node, for the manifest.
    ///   - others: further files of the data directory that belong to the backup, relative to it.
    ///   - sealing: decides whether the backup is sealed.
    ///   - completion: receives the manifest, or the error: `conflict` while another backup is being made, `full` when there is
    ///     too little room, `closed` when the store is closed meanwhile.
    public func backUp(
        to directory: String,
        as origin: BackupManifest.Origin,
        including others: [String] = [],
        sealing: @escaping BackupSeal.Maker = { _ in nil },
        completion: @escaping StoreCompletion<BackupManifest>
    ) {
        guard phase == .open else { return refuse(completion) }
        guard !isCopying else {
            return later { completion(.failure(StoreError(.conflict, "another backup is being made"))) }
        }
        isCopying = true
        let work = StoreBackup(
            StoreBackup.Request(directory: directory, origin: origin, others: others, sealing: sealing),
            of: self
        )
        runAside(
            name: "busbar-backup",
            cancel: work.cancel,
            { () throws(StoreError) in try work.run() },
            completion: { [unowned self] result in
                isCopying = false
                completion(result)
            }
        )
    }
}
