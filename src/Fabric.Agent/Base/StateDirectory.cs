using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using Fabric.Actors;
using Fabric.Linux.State;
using Fabric.Messages;

namespace Fabric.Agent.Base;

/// <summary>The node-local data that outlives the agent: the node's uid, incarnation and journal.</summary>
/// <remarks>A lock (flock) allows one agent per directory. A second agent is refused while the first one runs.</remarks>
public sealed class StateDirectory : IDisposable
{
    private readonly FileLock _lock;

    private StateDirectory(string path, FileLock owner, string uid, long incarnation)
    {
        Path = path;
        _lock = owner;
        Uid = uid;
        Incarnation = incarnation;
    }

    public string Path { get; }

    /// <summary>Generated randomly at the first start, so a reinstalled node is a new node.</summary>
    public string Uid { get; }

    /// <summary>Increases at each start and after a removal from the cluster. It is on disk before any event is written with it.</summary>
    public long Incarnation { get; private set; }

    /// <summary>Raises the incarnation. A lower value is ignored.</summary>
    /// <remarks>If the disk can't be written, only the node's lease in the cluster store keeps the new value. The next start's lease exceeds it.</remarks>
    public void RaiseIncarnation(long to)
    {
        if (to <= Incarnation)
            return;
        TrySaveIncarnation(Path, to);
        Incarnation = to;
    }

    /// <summary>Whether the cluster store has confirmed this node's pod CIDRs since the host booted.</summary>
    public bool IsBootConfirmed(string bootId) =>
        File.Exists(ConfirmedBootPath) && File.ReadAllText(ConfirmedBootPath).Trim() == bootId;

    public void MarkCidrsConfirmed(string bootId)
    {
        if (!IsBootConfirmed(bootId))
            WriteSynced(ConfirmedBootPath, bootId);
    }

    /// <summary>Records the Kubernetes cluster's uid. If it has changed, the cluster store must confirm this node's pod CIDRs again.</summary>
    public void SaveKubernetesCluster(string uid)
    {
        var path = System.IO.Path.Combine(Path, "kubernetes-cluster");
        if (File.Exists(path) && File.ReadAllText(path) == uid)
            return;
        AtomicFile.Delete(ConfirmedBootPath);
        WriteSynced(path, uid);
    }

    /// <summary>Records the API server's certificate authorities. If all have changed, the cluster store must confirm the pod CIDRs again.</summary>
    public void SaveKubernetesAuthorities(ImmutableArray<string> fingerprints)
    {
        var path = System.IO.Path.Combine(Path, "kubernetes-authorities");
        var previous = File.Exists(path) ? File.ReadAllLines(path) : [];
        if (previous.SequenceEqual(fingerprints))
            return;
        if (previous.Length > 0 && !previous.Any(fingerprints.Contains))
            AtomicFile.Delete(ConfirmedBootPath);
        WriteSynced(path, string.Join('\n', fingerprints));
    }

    /// <summary>The address of the cluster store that answered last, without credentials; null if it is unknown.</summary>
    public string? LastClusterStore => ReadValue(ClusterStorePath);

    /// <exception cref="IOException">The address can't be written.</exception>
    public void SaveClusterStore(string address)
    {
        if (LastClusterStore != address)
            WriteSynced(ClusterStorePath, address);
    }

    /// <summary>Whether this value of <c>--service-cidr</c> was accepted last. The journal can't tell, because it has the ServiceCIDRs' ranges too.</summary>
    public bool HasAcceptedServiceCidrs(ImmutableArray<Cidr> cidrs) =>
        File.Exists(ServiceCidrPath) && File.ReadAllText(ServiceCidrPath) == string.Join(',', cidrs);

    /// <exception cref="IOException">The ranges can't be written.</exception>
    public void SaveServiceCidrs(ImmutableArray<Cidr> cidrs)
    {
        if (!HasAcceptedServiceCidrs(cidrs))
            WriteSynced(ServiceCidrPath, string.Join(',', cidrs));
    }

    /// <summary>The VTEP addresses used last; empty before the first start.</summary>
    public ImmutableArray<IpAddress> LastVteps => File.Exists(VtepsPath)
        ? [.. File.ReadAllText(VtepsPath).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(IpAddress.ParseOrNull).OfType<IpAddress>()]
        : [];

    /// <exception cref="IOException">The addresses can't be written.</exception>
    public void SaveVteps(ImmutableArray<IpAddress> vteps)
    {
        if (!LastVteps.SequenceEqual(vteps))
            WriteSynced(VtepsPath, string.Join(',', vteps));
    }

    private string ClusterStorePath => System.IO.Path.Combine(Path, "cluster-store");

    private string ServiceCidrPath => System.IO.Path.Combine(Path, "service-cidr");

    private string VtepsPath => System.IO.Path.Combine(Path, "vteps");

    private string ConfirmedBootPath => System.IO.Path.Combine(Path, "confirmed-boot");

    public const string JournalName = "journal.db";

    public string JournalPath => System.IO.Path.Combine(Path, JournalName);

    /// <summary>Whether an agent has ever started with the directory.</summary>
    public static bool IsInitialized(string path) => File.Exists(IncarnationPath(path));

    /// <summary>Makes sure that the incarnation is on disk before any event is written with it.</summary>
    /// <exception cref="IOException">The incarnation can't be written.</exception>
    /// <exception cref="UnauthorizedAccessException">The incarnation can't be written.</exception>
    public static void EnsureIncarnationSaved(string path, long incarnation)
    {
        if (ReadIncarnation(path) < incarnation)
            WriteIncarnation(IncarnationPath(path), incarnation);
    }

    /// <remarks>An agent that has run here before also starts on a disk that can't be written now.</remarks>
    /// <exception cref="IOException">Another agent owns the directory, or it can't be written at the first start.</exception>
    public static StateDirectory Open(string path)
    {
        Directory.CreateDirectory(path, PrivateFiles.OwnerOnly);
        // The kubelet and the CNI plugin's installation create it too, for everyone to read.
        PrivateFiles.Restrict(path);
        var owner = FileLock.Acquire(path);
        try
        {
            var uid = ReadOrWrite(System.IO.Path.Combine(path, "node-uid"), () => Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8)));
            var incarnation = ReadIncarnation(path) + 1;
            if (incarnation == 1)
                EnsureIncarnationSaved(path, incarnation);
            else
                TrySaveIncarnation(path, incarnation);
            return new StateDirectory(path, owner, uid, incarnation);
        }
        catch
        {
            owner.Dispose();
            throw;
        }
    }

    public void Dispose() => _lock.Dispose();

    private static string IncarnationPath(string directory) => System.IO.Path.Combine(directory, "incarnation");

    /// <returns>Null if the file is missing or empty, or has only the zeros that some file systems leave after a power failure.</returns>
    private static string? ReadValue(string path) => File.Exists(path) && File.ReadAllText(path).Trim('\0').Trim() is { Length: > 0 } text ? text : null;

    private static string ReadOrWrite(string path, Func<string> create)
    {
        if (ReadValue(path) is { } stored)
            return stored;
        var text = create();
        WriteSynced(path, text);
        return text;
    }

    private static long ReadIncarnation(string directory) =>
        File.Exists(IncarnationPath(directory))
        && long.TryParse(File.ReadAllText(IncarnationPath(directory)), NumberStyles.None, CultureInfo.InvariantCulture, out var last) ? last : 0;

    private static void TrySaveIncarnation(string directory, long incarnation)
    {
        try
        {
            EnsureIncarnationSaved(directory, incarnation);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Nothing is written to the journal until the incarnation is on disk.
        }
    }

    /// <summary>Writes the incarnation atomically. A full disk has no space for a second file, so the old number is then overwritten in place.</summary>
    private static void WriteIncarnation(string path, long incarnation)
    {
        var text = incarnation.ToString(CultureInfo.InvariantCulture);
        try
        {
            WriteSynced(path, text);
        }
        catch (IOException) when (File.Exists(path))
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.Read, bufferSize: 0);
            file.Write(System.Text.Encoding.ASCII.GetBytes(text));
            file.Flush(flushToDisk: true);
        }
    }

    private static void WriteSynced(string path, string text) =>
        AtomicFile.Write(path, System.Text.Encoding.UTF8.GetBytes(text), AtomicFile.Private);
}
