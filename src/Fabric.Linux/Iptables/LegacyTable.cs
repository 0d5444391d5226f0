using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;

namespace Fabric.Linux.Iptables;

/// <summary>A copy of a table of iptables-legacy, which nftables can't see (libiptc, of the iptables project).</summary>
/// <remarks>It belongs to the network namespace of the thread that opens it, and needs NET_ADMIN and NET_RAW. Not thread-safe.</remarks>
public sealed unsafe class LegacyTable : IDisposable
{
    private readonly nint _library;
    private readonly string _prefix;
    private readonly string _name;
    private nint _handle;

    /// <exception cref="IOException">The library is missing, or the kernel refuses.</exception>
    public LegacyTable(AddressFamily family, string name)
    {
        var isV6 = family == AddressFamily.InterNetworkV6;
        var library = isV6 ? "libip6tc.so.2" : "libip4tc.so.2";
        (_prefix, _name) = (isV6 ? "ip6tc_" : "iptc_", name);
        if (!NativeLibrary.TryLoad(library, out _library))
            throw new IOException($"the table {name} of iptables-legacy can't be read: {library} is not installed");
        var open = (delegate* unmanaged<byte*, nint>)Function("init");
        fixed (byte* text = Encode(name))
            _handle = open(text);
        ThrowUnless(_handle != 0, "read");
    }

    /// <summary>The names of the tables that exist. Opening another one would create it.</summary>
    public static string[] ListNames(AddressFamily family) =>
        $"/proc/thread-self/net/{(family == AddressFamily.InterNetworkV6 ? "ip6" : "ip")}_tables_names" is var path && File.Exists(path)
            ? File.ReadAllLines(path) : [];

    public IReadOnlyList<string> ListChains()
    {
        var first = (delegate* unmanaged<nint, nint>)Function("first_chain");
        var next = (delegate* unmanaged<nint, nint>)Function("next_chain");
        var chains = new List<string>();
        for (var chain = first(_handle); chain != 0; chain = next(_handle))
            chains.Add(Marshal.PtrToStringUTF8(chain)!);
        return chains;
    }

    /// <summary>Deletes a chain and the rules that jump to it, and replaces the kernel's table with this copy. Call it once.</summary>
    /// <remarks>Hold the lock of iptables from before the table is opened, or another program's change may be lost.</remarks>
    /// <exception cref="IOException">The kernel refuses; its table is unchanged.</exception>
    public void DeleteChain(string chain)
    {
        var deleteRule = (delegate* unmanaged<byte*, uint, nint, int>)Function("delete_num_entry");
        var flush = (delegate* unmanaged<byte*, nint, int>)Function("flush_entries");
        var delete = (delegate* unmanaged<byte*, nint, int>)Function("delete_chain");
        var commit = (delegate* unmanaged<nint, int>)Function("commit");
        foreach (var caller in ListChains())
        {
            fixed (byte* text = Encode(caller))
            {
                // From the end, so that the remaining numbers stay valid.
                foreach (var (number, _) in ListTargets(text).Index().Where(rule => rule.Item == chain).Reverse())
                    ThrowUnless(deleteRule(text, (uint)number, _handle) != 0, $"delete a rule of {caller} in");
            }
        }
        fixed (byte* text = Encode(chain))
            ThrowUnless(flush(text, _handle) != 0 && delete(text, _handle) != 0, $"delete {chain} in");
        ThrowUnless(commit(_handle) != 0, "write");
    }

    public void Dispose()
    {
        if (_handle != 0)
            ((delegate* unmanaged<nint, void>)Function("free"))(_handle);
        _handle = 0;
    }

    private List<string?> ListTargets(byte* chain)
    {
        var first = (delegate* unmanaged<byte*, nint, nint>)Function("first_rule");
        var next = (delegate* unmanaged<nint, nint, nint>)Function("next_rule");
        var targetOf = (delegate* unmanaged<nint, nint, nint>)Function("get_target");
        var targets = new List<string?>();
        for (var rule = first(chain, _handle); rule != 0; rule = next(rule, _handle))
            targets.Add(Marshal.PtrToStringUTF8(targetOf(rule, _handle)));
        return targets;
    }

    private nint Function(string name) => NativeLibrary.GetExport(_library, _prefix + name);

    private void ThrowUnless(bool hasSucceeded, string verb)
    {
        if (!hasSucceeded)
            throw new IOException($"{verb} the table {_name} of iptables-legacy: {Interop.Errno.Describe(Marshal.GetLastSystemError())}");
    }

    private static byte[] Encode(string text) => Encoding.UTF8.GetBytes(text + '\0');
}
