import EventModel
import Router
import ServiceKit
import StorePorts

/// A function in the catalog.
struct FunctionRecord: CatalogRecord {
    static let prefix: String = "function/"
    static let restoration: Restoration = .goesBack

    let address: FunctionAddress
    /// Nil removes the function.
    let function: Function?

    var path: [String] { [address.region, address.account.description, address.name] }
    var value: JSONValue? { function.map(CatalogCoding.encode) }
    var owner: AccountID? { address.account }

    func apply(to state: inout CatalogState) {
        let former: Set<UInt64> = state.functions[address]?.targetKeys ?? []
        let present: Set<UInt64> = function?.targetKeys ?? []
        state.update(FunctionSection.self) { $0.functions[address] = function }
        for key in former.subtracting(present).sorted() { state.unpin(key) }
        for key in present.subtracting(former).sorted() { state.pin(key) }
    }
}

extension FunctionRecord {
    init?(path: [String], object: JSONObject) {
        guard path.count == 3, let account = AccountID(path[1]), let function = CatalogCoding.function(object) else {
            return nil
        }
        self.init(address: FunctionAddress(region: path[0], account: account, name: path[2]), function: function)
    }
}

private struct FunctionSection: CatalogSection {
    var functions: [FunctionAddress: Function] = [:]
}

extension CatalogState {
    /// The functions of all accounts.
    public var functions: [FunctionAddress: Function] { section(FunctionSection.self).functions }
}

extension CatalogDelta {
    static func function(_ address: FunctionAddress, _ function: Function?) -> CatalogDelta {
        .record(FunctionRecord(address: address, function: function))
    }
}
