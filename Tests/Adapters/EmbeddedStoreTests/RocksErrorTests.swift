import Glibc
import StorePorts
import Testing

@testable import EmbeddedStore

@Suite struct RocksErrorTests {
    @Test(arguments: [(ENOSPC, true), (EDQUOT, true), (EIO, false)])
    func aQuotaIsAFullDisk(code: Int32, isFull: Bool) {
        let text = "IO error: While appending to file: /data/000012.log: \(String(cString: strerror(code)))"
        #expect(RocksDatabase.error(text, "cannot write").code == (isFull ? .full : .failed))
    }
}
