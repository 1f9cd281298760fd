import SansIO

/// How far the transfer of a checkpoint has come.
package struct CheckpointProgress: Equatable, Sendable {
    /// The size of all files.
    package var totalBytes: Int
    package var doneBytes: Int = 0
    /// What went through the network, which excludes pieces that the other side had.
    package var transferredBytes: Int = 0
}

/// A checkpoint whose pieces are in the bucket. No restore sees it before ``Repository/commit(_:)``.
package struct UploadedCheckpoint: Sendable {
    package let name: CheckpointName
    package let progress: CheckpointProgress
    let manifest: CheckpointManifest
    let previous: CheckpointName?
}

extension Repository {
    /// The oldest comes first.
    package func checkpoints(of incarnation: Incarnation) throws -> [CheckpointName] {
        try checkpoints(of: incarnation, after: nil)
    }

    func checkpoints(of incarnation: Incarnation, after known: CheckpointName?) throws -> [CheckpointName] {
        try bucket.list(prefix: CheckpointName.folder(incarnation), after: known?.text)
            .compactMap { CheckpointName($0.name, of: incarnation) }
    }

    func manifest(_ name: CheckpointName) throws -> CheckpointManifest {
        try read(name.text) { CheckpointManifest($0) }
    }

    /// The pieces that are listed with the right size.
    func wholePieces(of incarnation: Incarnation, skipsArchived: Bool = true) throws -> [PieceName] {
        try bucket.list(prefix: PieceName.folder(incarnation)).filter { !(skipsArchived && $0.isArchived) }.compactMap {
            entry in
            PieceName(entry.name, of: incarnation).flatMap { $0.storedBytes == entry.size ? $0 : nil }
        }
    }

    /// Uploads the pieces that the bucket has neither from the previous checkpoint nor from an interrupted attempt.
    ///
    /// - Parameters:
    ///   - files: those of the checkpoint.
    ///   - point: the checkpoint has all changes up to its index, and a restore repeats those after it.
    ///   - end: the last change that the files may contain in part.
    ///   - report: called after each piece. It throws to cancel.
    /// - Returns: what ``commit(_:)`` needs.
    /// - Throws: ``RepositoryFailure`` if a file cannot be read.
    package func upload(
        _ files: [CheckpointContent],
        at point: RecoveryPoint,
        end: UInt64,
        report: (CheckpointProgress) throws -> Void = { _ in }
    ) throws -> UploadedCheckpoint {
        guard point.index <= end, end < .max, files.allSatisfy({ CheckpointManifest.isSafe($0.path) }),
            Set(files.map(\.path)).count == files.count
        else { throw RepositoryFailure("the checkpoint has an invalid place or path") }
        let owner = point.incarnation
        let previous = try checkpoints(of: owner).last
        let number = min(previous?.number ?? 0, .max - 1) + 1
        var known = try reusablePieces(of: owner, previous: previous, number: number)
        var progress = CheckpointProgress(totalBytes: files.reduce(0) { $0 + $1.byteCount })
        var manifest = CheckpointManifest()
        for file in files {
            var pieces: [PieceName] = []
            for offset in stride(from: 0, to: file.byteCount, by: CheckpointManifest.pieceBytes) {
                let range = offset..<min(offset + CheckpointManifest.pieceBytes, file.byteCount)
                let content = try file.read(range)
                guard content.count == range.count else { throw RepositoryFailure("\(file.path) has become shorter") }
                let hash = try sealer.hash(content)
                let piece = try known[hash] ?? put(piece: content, hash, number: number, of: owner)
                if known.updateValue(piece, forKey: hash) == nil { progress.transferredBytes += Int(piece.storedBytes) }
                pieces.append(piece)
                progress.doneBytes += range.count
                try report(progress)
            }
            manifest.files.append(CheckpointManifest.File(path: file.path, byteCount: file.byteCount, pieces: pieces))
        }
        let name = CheckpointName(
            incarnation: owner,
            number: number,
            time: point.time,
            stream: point.stream,
            after: point.index,
            end: end
        )
        return UploadedCheckpoint(name: name, progress: progress, manifest: manifest, previous: previous)
    }

    /// Only those that no pruning deletes meanwhile, not even that of a former leader.
    private func reusablePieces(of owner: Incarnation, previous: CheckpointName?, number: UInt64) throws
        -> [[UInt64]: PieceName]
    {
        let last = try previous.map { name in try Self.attempt { try manifest(name) } }
        let kept = Set((try? last?.get())?.pieces ?? [])
        let usable = try wholePieces(of: owner).filter { $0.number >= number || kept.contains($0) }
        return Dictionary(usable.map { ($0.hash, $0) }) { first, _ in first }
    }

    private func put(piece content: [UInt8], _ hash: [UInt64], number: UInt64, of owner: Incarnation) throws
        -> PieceName
    {
        let packed = sealer.pack(content)
        let piece = PieceName(
            hash: hash,
            number: number,
            storedBytes: UInt64(packed.count + sealer.overheadBytes)
        )
        try bucket.put(piece.text(owner), try sealer.seal(packed: packed, as: piece.text(owner)))
        return piece
    }

    /// Writes the manifest. Call it once the changes up to the checkpoint's `end` are uploaded: until then, a restore would report them
    /// as missing.
    package func commit(_ checkpoint: UploadedCheckpoint) throws {
        var manifest = checkpoint.manifest
        if let previous = checkpoint.previous, previous.stream == checkpoint.name.stream {
            manifest.followsGap = try reach(from: previous.point).point.index < checkpoint.name.after
        }
        _ = try write(manifest.encoded, as: checkpoint.name.text)
    }

    /// Makes a folder equal to a checkpoint. Pieces that it already has are not downloaded again. Nothing is synchronised.
    func download(
        _ name: CheckpointName,
        to folder: any CheckpointDestination,
        report: (CheckpointProgress) throws -> Void
    ) throws {
        let manifest: CheckpointManifest = try manifest(name)
        let present = try folder.prepare(
            sizes: Dictionary(manifest.files.map { ($0.path, $0.byteCount) }, uniquingKeysWith: max)
        )
        var progress = CheckpointProgress(totalBytes: manifest.byteCount)
        for file in manifest.files {
            for (position, piece) in file.pieces.enumerated() {
                let offset = position * CheckpointManifest.pieceBytes
                let range = offset..<min(offset + CheckpointManifest.pieceBytes, file.byteCount)
                let isPresent = range.upperBound <= present[file.path] ?? 0
                if try !isPresent || !sealer.matches(folder.read(file.path, range), hash: piece.hash) {
                    let content = try read(piece.text(name.incarnation)) { $0.count == range.count ? $0 : nil }
                    try folder.write(content, to: file.path, at: offset)
                    progress.transferredBytes += Int(clamping: piece.storedBytes)
                }
                progress.doneBytes += range.count
                try report(progress)
            }
        }
    }
}
