namespace Fabric.Messages.Cni;

/// <summary>The constants of the protocol between the CNI binary and the agent, over a unix stream socket.</summary>
/// <remarks>
/// The binary sends one Request; the agent answers with any number of Exec frames, each answered by one ExecResult, and
/// at last one Result. Every frame is a 12-byte header and a payload; numbers are little-endian, since both ends always
/// run on one host. The header's layout never changes between versions: it is how two versions tell each other
/// apart. An Exec frame asks the binary to run a delegated plugin, such as an IPAM plugin.
/// </remarks>
public static class CniProtocol
{
    /// <summary>The first four bytes of every frame, in this order: <c>F C N I</c>.</summary>
    public const uint Magic = 0x494E_4346;

    /// <summary>Raised by every change of a payload's layout.</summary>
    public const ushort Version = 1;

    /// <summary>Magic (4), version (2), kind (2), payload length (4).</summary>
    public const int HeaderLength = 12;

    /// <summary>The maximum frame size including the header: 1 MiB, far above any real configuration.</summary>
    public const int MaxFrameLength = 1 << 20;

    public const int MaxPayloadLength = MaxFrameLength - HeaderLength;

    /// <summary>The maximum number of environment overrides in an Exec frame.</summary>
    public const int MaxOverrides = 64;

    /// <summary>The agent's socket unless the configuration's <c>agentSocket</c> or the environment says
    /// otherwise.</summary>
    public const string DefaultSocketPath = "/run/fabric/cni.sock";

    /// <summary>The environment variable that names the agent's socket where the configuration doesn't.</summary>
    public const string SocketVariable = "FABRIC_CNI_SOCKET";

    /// <summary>Followed by <c>CONTAINER/IFNAME</c>, the alias of both ends of a veth pair that Fabric has made.</summary>
    public const string VethAliasPrefix = "fabric/";

    /// <summary>The configuration key in which the binary passes the contents of ovs-cni's defaults file. The agent can't read the host's files.</summary>
    public const string OvsCniDefaultsKey = "fabric.cni.dev/ovs.conf";

    /// <summary>The path of that file, for messages.</summary>
    public const string OvsCniDefaultsPathKey = "fabric.cni.dev/ovs.conf-path";

    /// <summary>The configuration's key that is false if another plugin of the list limits the traffic to the pod.</summary>
    public const string ShapesIngressKey = "shapeIngress";

    /// <summary>The configuration key in which the binary passes the contents of <c>runtimeConfig.CNIDeviceInfoFile</c>.</summary>
    public const string DeviceInfoKey = "fabric.cni.dev/device-info";

    /// <summary>The CNI versions that Fabric speaks, ascending.</summary>
    public static ReadOnlySpan<string> SupportedVersions => Versions;

    private static readonly string[] Versions = ["0.1.0", "0.2.0", "0.3.0", "0.3.1", "0.4.0", "1.0.0", "1.1.0"];

    /// <summary>The version assumed for a configuration without <c>cniVersion</c>.</summary>
    public const string DefaultCniVersion = "0.1.0";

    /// <summary>
    /// Whether results of the version have no interfaces and at most one address of each family, under <c>ip4</c> and <c>ip6</c>. These versions have no
    /// lists of plugins either.
    /// </summary>
    public static bool IsLegacyVersion(string version) => version is "0.1.0" or "0.2.0";

    /// <summary>True for a version that Fabric speaks; the comparison is exact, as versions are in CNI.</summary>
    public static bool IsSupported(string? version) => Array.IndexOf(Versions, version) >= 0;
}
