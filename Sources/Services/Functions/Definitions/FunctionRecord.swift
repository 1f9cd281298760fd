import EventModel
import Router

/// A function in the catalog.
struct FunctionRecord: CatalogRecord {
    static let prefix: String = "function/"

    let address: FunctionAddress
    /// Nil removes the function.
    let function: Function?

    var path: [String] { [address.region, address.account.description, address.name] }
    var value: JSONValue? { function.map(CatalogCoding.encode) }
    var owner: AccountID? { address.account }

    func apply(to state: inout CatalogState) {
        let former = state.functions[address]?.invocations
        state.update(FunctionSection.self) { $0.functions[address] = function }
        guard former != function?.invocations else { return }
        if let former { state.unpin(former) }
        if let key = function?.invocations { state.pin(key) }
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
