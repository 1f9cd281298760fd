import CZstd
import PeerProtocol

/// Compresses each text as a zstd frame of its own, without the magic number. All uplinks of a shard share zstd's working memory.
package final class ZstdPrefixCompressor: PrefixCompressionPort {
    private let encoder: OpaquePointer? = ZSTD_createCCtx()
    private let decoder: OpaquePointer? = ZSTD_createDCtx()

    private static let magic: [UInt8] = [0x28, 0xB5, 0x2F, 0xFD]
    /// Lower levels make single events a quarter larger, and higher ones take several times as long for nothing.
    private static let level: Int32 = 7

    package init() {}

    deinit {
        ZSTD_freeCCtx(encoder)
        ZSTD_freeDCtx(decoder)
    }

    package func compress(_ bytes: [UInt8], after prefix: [UInt8]) -> [UInt8]? {
        guard let encoder else { return nil }
        ZSTD_CCtx_reset(encoder, ZSTD_reset_session_and_parameters)
        ZSTD_CCtx_setParameter(encoder, ZSTD_c_compressionLevel, Self.level)
        ZSTD_CCtx_setParameter(encoder, ZSTD_c_contentSizeFlag, 0)
        var output = [UInt8](repeating: 0, count: ZSTD_compressBound(bytes.count))
        let capacity = output.count
        let size = prefix.withUnsafeBytes { prefix in
            let status = ZSTD_CCtx_refPrefix(encoder, prefix.baseAddress, prefix.count)
            return ZSTD_isError(status) == 0 ? ZSTD_compress2(encoder, &output, capacity, bytes, bytes.count) : status
        }
        return ZSTD_isError(size) == 0 ? Array(output[Self.magic.count..<size]) : nil
    }

    /// Decodes in one pass into the output, so zstd allocates no window, whatever size the frame asks for.
    package func expand(_ bytes: ArraySlice<UInt8>, count: Int, after prefix: [UInt8]) -> [UInt8]? {
        let frame = Self.magic + Array(bytes)
        // A second frame could select one of zstd's decoders for obsolete formats.
        guard let decoder, ZSTD_findFrameCompressedSize(frame, frame.count) == frame.count else { return nil }
        ZSTD_DCtx_reset(decoder, ZSTD_reset_session_and_parameters)
        var output = [UInt8](repeating: 0, count: count)
        let size = prefix.withUnsafeBytes { prefix in
            let status = ZSTD_DCtx_refPrefix(decoder, prefix.baseAddress, prefix.count)
            return ZSTD_isError(status) == 0 ? ZSTD_decompressDCtx(decoder, &output, count, frame, frame.count) : status
        }
        return size == count ? output : nil
    }
}
