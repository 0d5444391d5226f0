using System.Globalization;
using System.Text;
using Fabric.Messages.Cni;

namespace Fabric.Cni;

/// <summary>One invocation's environment and input.</summary>
internal sealed unsafe class PluginInvocation
{
    public required string Command { get; init; }
    public required string ContainerId { get; init; }
    public required string NetNs { get; init; }
    public required string IfName { get; init; }
    public required string Args { get; init; }
    public required string Path { get; init; }

    /// <summary>The configuration's bytes; empty until read.</summary>
    public byte[] Stdin { get; set; } = [];

    /// <summary>The configuration's cniVersion, for error results; null if unknown.</summary>
    public string? CniVersion { get; set; }

    public static PluginInvocation FromEnvironment() => new()
    {
        Command = GetEnv("CNI_COMMAND"u8),
        ContainerId = GetEnv("CNI_CONTAINERID"u8),
        NetNs = GetEnv("CNI_NETNS"u8),
        IfName = GetEnv("CNI_IFNAME"u8),
        Args = GetEnv("CNI_ARGS"u8),
        Path = GetEnv("CNI_PATH"u8),
    };

    /// <summary>A variable's value, empty if unset. A u8 literal ends in a NUL, which is what getenv wants.</summary>
    public static string GetEnv(ReadOnlySpan<byte> name)
    {
        fixed (byte* start = name)
        {
            var value = Libc.GetEnv(start);
            return value == null ? "" : Encoding.UTF8.GetString(System.Runtime.InteropServices.MemoryMarshal
                .CreateReadOnlySpanFromNullTerminated(value));
        }
    }

    /// <summary>Reads a variable in milliseconds. Returns <paramref name="defaultValue"/> if it is unset, not a number, or above ten minutes.</summary>
    public static int GetEnvMilliseconds(ReadOnlySpan<byte> name, int defaultValue) =>
        int.TryParse(GetEnv(name), NumberStyles.None, CultureInfo.InvariantCulture, out var value) && value <= 600_000
            ? value
            : defaultValue;

    /// <summary>Prints a CNI error, and returns the exit code for failures.</summary>
    public int Fail(CniErrorCode code, string message, string details = "")
    {
        // If stdout is closed, nobody reads the error, but the exit code still reports the failure.
        _ = Descriptors.WriteAll(1, CniErrorJson.Write(CniVersion, code, message, details));
        return 1;
    }

    /// <summary>Fails because the agent can't serve the call now: with CNI error 50 (not available) for STATUS, otherwise with 11 (try again later).</summary>
    public int FailTransient(string message, string details = "") =>
        Fail(Command == "STATUS" ? CniErrorCode.NotAvailable : CniErrorCode.TryAgainLater, message, details);
}
