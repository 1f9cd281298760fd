import EmbeddedStore
import RootKeys
import SansIO

/// The changes and checkpoints of a store on disk, for the uploader.
package struct StoreUploads: UploadSource {
    private let source: any ChangeSource

    package init(_ source: any ChangeSource) { self.source = source }

    package func checkpoint(begun: (_ stream: UInt64, _ start: UInt64) -> Void) throws -> UploadCheckpoint {
        let made: SourceCheckpoint = try source.checkpoint(begun: begun)
        let files: LinkedCheckpoint = made.files
        var checkpoint: UploadCheckpoint = UploadCheckpoint(
            stream: made.stream,
            start: made.start,
            end: files.place.end,
            time: files.time
        ) { try CheckpointContent.all(in: files.folder) }
        checkpoint.check = { try files.check() }
        checkpoint.release = { files.release() }
        return checkpoint
    }

    package func changes(of stream: UInt64, after number: UInt64, bytes: Int) throws -> UploadRun? {
        try source.changes(of: stream, after: number, bytes: bytes).map {
            UploadRun(first: $0.first, changes: $0.changes, isComplete: $0.isComplete)
        }
    }

    package func resume(_ stream: UInt64, after tail: UploadRun) throws -> Bool {
        try source.resume(
            stream,
            after: ChangeRun(first: tail.first, changes: tail.changes, isComplete: tail.isComplete)
        )
    }
}

extension StoreKeyForms {
    package init(_ key: StoreKey, _ wrapped: WrappedStoreKey) {
        self.init(plain: key.bytes, wrapped: wrapped.encoded, isRootKeyRemote: wrapped.fileFingerprint == nil)
    }

    /// Nil unless the store is encrypted and its key is in memory.
    package init?(_ status: StoreKeyCache.Status) {
        guard let key: StoreKey = status.key, let wrapped: WrappedStoreKey = status.wrapped else { return nil }
        self.init(key, wrapped)
    }
}
