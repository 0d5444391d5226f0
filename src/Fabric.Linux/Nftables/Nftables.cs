using System.Runtime.InteropServices;

namespace Fabric.Linux.Nftables;

/// <summary>Runs nft commands in this process, in one network namespace (libnftables(3), nft(8)).</summary>
/// <remarks>
/// All commands of one call are one transaction: all or none. A context stays bound to the namespace it was opened in,
/// but nft looks up <c>iif</c>/<c>oif</c> in the calling thread's: write <c>iifname</c>/<c>oifname</c>. Thread-safe;
/// calls of the whole process are serialized, since the library makes no promise about threads.
/// <para>
/// Declare a set or map whose key is one value with <c>typeof</c>, and write no anonymous map. Otherwise version 1.1.2 and later store
/// metadata that crashes every older nft on the node, kube-proxy's too, whichever table it lists.
/// </para>
/// </remarks>
public sealed class Nftables : IDisposable
{
    /// <summary>FD_SETSIZE, less some room for descriptors that other threads open meanwhile.</summary>
    private const int MaxDescriptors = 1_000;

    private static readonly Lock Gate = new();

    // Written by the constructor and Dispose only; read under Gate.
    private nint _context;

    private Nftables()
    {
        lock (Gate)
        {
            CheckDescriptors();
            try
            {
                _context = NftLibrary.NewContext(0);
            }
            catch (DllNotFoundException exception)
            {
                throw new NftablesException("open nftables", "libnftables.so.1 is not installed", exception);
            }
            if (_context == 0)
                throw new NftablesException("open nftables", "no memory, or no netlink socket");
            if (NftLibrary.BufferOutput(_context) != 0 || NftLibrary.BufferError(_context) != 0)
            {
                Dispose();
                throw new NftablesException("open nftables", "no memory for its output");
            }
        }
    }

    /// <summary>
    /// Refuses to open a context if its descriptor would be beyond FD_SETSIZE: the library waits with select(2), and glibc ends a process that passes
    /// such a descriptor. So open a context early, and keep it.
    /// </summary>
    private static void CheckDescriptors()
    {
        using var lowestFree = File.OpenHandle("/dev/null");
        if (lowestFree.DangerousGetHandle() >= MaxDescriptors)
            throw new NftablesException("open nftables", $"this process has {MaxDescriptors} or more open files, and libnftables can't use any beyond that");
    }

    /// <summary>Opens a context in the namespace of this process.</summary>
    /// <exception cref="NftablesException">The library is missing or refuses.</exception>
    public static Nftables Open() => new();

    /// <summary>Opens a context that acts inside a namespace.</summary>
    /// <exception cref="NftablesException">The library is missing or refuses.</exception>
    /// <exception cref="SystemCallException">The namespace can't be entered.</exception>
    public static Nftables OpenIn(NetworkNamespace target) => target.Run(Open);

    /// <summary>Runs commands, one per line or separated by semicolons, as one transaction; returns what they print.
    /// </summary>
    /// <exception cref="NftablesException">One was refused; none has taken effect.</exception>
    public string Run(string commands) => Run("run nft commands", commands, 0, dryRun: false);

    /// <summary>Runs commands whose output is wanted as JSON (libnftables-json(5)).</summary>
    /// <exception cref="NftablesException">One was refused.</exception>
    public string RunJson(string commands) => Run("run nft commands", commands, NftLibrary.OutputJson, dryRun: false);

    /// <summary>Returns a rule as nft prints it, without its counters.</summary>
    /// <returns>Null if the chain has no such rule, or if a name is not one that nft can parse.</returns>
    /// <exception cref="NftablesException">There is no such chain.</exception>
    public string? FindRule(string family, string table, string chain, long handle)
    {
        if (!$"{family}{table}{chain}".All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.'))
            return null;
        var suffix = string.Create(System.Globalization.CultureInfo.InvariantCulture, $" # handle {handle}");
        var listing = Run("list a chain", $"list chain {family} {table} {chain}", NftLibrary.OutputHandles | NftLibrary.OutputStateless, dryRun: false);
        var rules = listing.Split('\n').Where(line => line.StartsWith("\t\t", StringComparison.Ordinal));
        return rules.FirstOrDefault(rule => rule.EndsWith(suffix, StringComparison.Ordinal))?[..^suffix.Length].Trim();
    }

    /// <summary>Checks commands, as far as possible without changing anything.</summary>
    /// <exception cref="NftablesException">One would be refused.</exception>
    public void Check(string commands) => Run("check nft commands", commands, 0, dryRun: true);

    /// <summary>Frees the context; what it changed stays.</summary>
    public void Dispose()
    {
        lock (Gate)
        {
            if (_context != 0)
                NftLibrary.FreeContext(_context);
            _context = 0;
        }
    }

    private string Run(string operation, string commands, uint flags, bool dryRun)
    {
        lock (Gate)
        {
            ObjectDisposedException.ThrowIf(_context == 0, this);
            NftLibrary.SetOutputFlags(_context, flags);
            NftLibrary.SetDryRun(_context, dryRun ? (byte)1 : (byte)0);
            var result = NftLibrary.Run(_context, commands);
            // Reading a buffer empties it. Read both, or this call's text appears in the next call's.
            var output = Marshal.PtrToStringUTF8(NftLibrary.GetOutput(_context)) ?? "";
            var error = Marshal.PtrToStringUTF8(NftLibrary.GetError(_context)) ?? "";
            return result == 0 ? output : throw new NftablesException(operation, Explain(error.TrimEnd()));
        }
    }

    // The kernel returns ENOENT both for a missing set or chain and for an expression whose module it can't load.
    private static string Explain(string error) => error.Contains("Could not process rule: No such file or directory", StringComparison.Ordinal)
        ? $"{error}\nIf the rule's sets and chains exist, this kernel lacks a module for it, such as nft_fib_inet or nft_masq."
        : error;
}
