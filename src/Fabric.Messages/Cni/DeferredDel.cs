using System.Buffers.Binary;

namespace Fabric.Messages.Cni;

/// <summary>A DEL that reached no agent. The CNI binary stores it in a file, and the next agent carries it out.</summary>
/// <remarks>The file holds the time as 8 bytes of .NET ticks (UTC, little-endian), then the request frame. Later releases must read this format.</remarks>
/// <param name="At">When the runtime called.</param>
public sealed record DeferredDel(DateTimeOffset At, CniRequestFrame Request)
{
    /// <summary>The directory's name in the default state directory.</summary>
    public const string DirectoryName = "deferred-dels";

    /// <summary>Only complete files have this extension.</summary>
    public const string Extension = ".del";

    /// <summary>Several times the interfaces of a full node.</summary>
    public const int MaxFiles = 4096;

    /// <summary>A request with its <c>prevResult</c> usually has 1 to 2 KiB.</summary>
    public const int MaxFileBytes = 256 * 1024;

    public const int MinFileBytes = sizeof(long) + CniProtocol.HeaderLength;

    /// <summary>Where the DELs for the agent of this socket are stored. The socket's path is the only setting that binary and agent share.</summary>
    /// <remarks>The default socket's directory is emptied by a reboot, so its DELs go to the default state directory.</remarks>
    public static string DirectoryOf(string socketPath) => socketPath is CniProtocol.DefaultSocketPath or "/var" + CniProtocol.DefaultSocketPath
        ? "/var/lib/fabric/" + DirectoryName
        : socketPath + "." + DirectoryName;

    /// <summary>The same for repeated DELs of an interface, and different for each plugin of a list.</summary>
    /// <remarks>A valid container id is safe in a path, but may be too long. An FNV-1a hash stands for the whole id, the interface and the plugin.</remarks>
    public static string FileNameOf(CniRequestFrame request)
    {
        var hash = 0xcbf29ce484222325;
        foreach (var c in request.ContainerId + "/" + request.IfName + "/" + TopLevelJson.String(request.Stdin.Span, "type"))
            hash = unchecked((hash ^ c) * 0x100000001b3);
        return request.ContainerId[..Math.Min(request.ContainerId.Length, 64)] + "-" + hash.ToString("x16", null) + Extension;
    }

    /// <returns>Null unless the bytes are exactly one stored DEL.</returns>
    public static DeferredDel? Decode(ReadOnlySpan<byte> file)
    {
        if (file.Length < MinFileBytes || CniFrameHeader.Read(file[sizeof(long)..], out var header) != CniFrameFault.None)
            return null;
        var ticks = BinaryPrimitives.ReadInt64LittleEndian(file);
        _ = CniRequestFrame.Decode(file[MinFileBytes..], out var request);
        return header.Kind == CniFrameKind.Request && request is { Command: "DEL" } && ticks >= 0 && ticks <= DateTimeOffset.MaxValue.UtcTicks
            ? new DeferredDel(new DateTimeOffset(ticks, TimeSpan.Zero), request)
            : null;
    }

    public byte[] Encode()
    {
        var frame = Request.Encode().Span;
        var file = new byte[sizeof(long) + frame.Length];
        BinaryPrimitives.WriteInt64LittleEndian(file, At.UtcTicks);
        frame.CopyTo(file.AsSpan(sizeof(long)));
        return file;
    }
}
