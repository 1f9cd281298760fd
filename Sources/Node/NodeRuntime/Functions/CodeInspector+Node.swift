import Functions
import NIOCore
import NodeSettings
import NodeSupport
import ZipFiles

extension CodeInspector {
    /// Reads zips with libzip, beside the shard.
    static func beside(_ shard: any EventLoop) -> CodeInspector {
        CodeInspector(side: SideWork(eventLoop: shard), digest: OpenSSLDigest()) { ZipReader.fault(in: $0) }
    }
}
