using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.Options;

/// <summary>Reads an option as a value of a common type. An invalid value adds an error message and returns a placeholder.</summary>
public sealed class OptionValues(RawOptions raw, ICollection<string> errors)
{
    public RawOptions Raw => raw;

    /// <summary>Reports a problem with an option, prefixed with the source of its value.</summary>
    public void Fail(string name, string problem) => errors.Add($"{raw.Source(name)}: {problem}");

    /// <summary>Reports an option that is set although the agent has no Kubernetes API.</summary>
    public void FailWithoutKubernetes(NodeOptions options, string name, string reason)
    {
        if (options.Kubernetes is null)
            Fail(name, $"{reason}; set --kubernetes to in-cluster or to a kubeconfig's path");
    }

    public bool IsOn(string name) => OneOf(name, "on", "off") == "on";

    /// <summary>Names of Kubernetes namespaces, or <c>*</c>.</summary>
    public ImmutableArray<string> Namespaces(string name)
    {
        var parts = (raw.Text(name) ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        foreach (var part in parts.Where(part => part != "*" && !part.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-')))
            Fail(name, $"'{part}' is not a namespace's name; write names with commas between them, or * for all");
        return [.. parts];
    }

    public ImmutableArray<Cidr> Cidrs(string name, bool required)
    {
        var parts = (raw.Text(name) ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (required && parts.Length == 0)
            errors.Add($"{raw.Source(name)}: at least one CIDR is needed, for example 10.244.0.0/16");
        var cidrs = ImmutableArray.CreateBuilder<Cidr>();
        foreach (var part in parts)
        {
            if (Cidr.TryParse(part, CultureInfo.InvariantCulture, out var cidr))
                cidrs.Add(cidr);
            else
                errors.Add($"{raw.Source(name)}: '{part}' is not a CIDR; write ADDRESS/PREFIX with the host bits zero, like 10.244.0.0/16");
        }
        return cidrs.ToImmutable();
    }

    public ImmutableArray<IpAddress> Addresses(string name)
    {
        var addresses = ImmutableArray.CreateBuilder<IpAddress>();
        foreach (var part in (raw.Text(name) ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (IpAddress.TryParse(part, CultureInfo.InvariantCulture, out var address))
                addresses.Add(address);
            else
                errors.Add($"{raw.Source(name)}: '{part}' is not an IP address");
        }
        return addresses.ToImmutable();
    }

    public int Number(string name, int min, int max)
    {
        var text = raw.Text(name)!;
        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max)
            return number;
        errors.Add($"{raw.Source(name)}: '{text}' is not a number from {min} to {max}");
        return min;
    }

    public string OneOf(string name, params string[] choices)
    {
        var text = raw.Text(name)!;
        if (choices.Contains(text, StringComparer.Ordinal))
            return text;
        errors.Add($"{raw.Source(name)}: '{text}' is not one of {string.Join(", ", choices)}");
        return choices[0];
    }

    public InterfaceName Interface(string name)
    {
        var text = raw.Text(name)!;
        if (InterfaceName.Validate(text) is not { } fault)
            return new InterfaceName(text);
        errors.Add($"{raw.Source(name)}: {fault}");
        return new InterfaceName("invalid");
    }

    /// <param name="hostName">The node's name if the options do not give one.</param>
    public NodeName NodeName(string hostName)
    {
        var text = raw.Text("node-name") ?? hostName.ToLowerInvariant();
        if (Messages.NodeName.Validate(text) is not { } fault)
            return new NodeName(text);
        errors.Add($"{raw.Source("node-name")}: {fault}");
        return new NodeName("invalid");
    }

    public ClusterStoreUri ClusterStore()
    {
        var text = raw.Text("cluster-store")!;
        if (ClusterStoreUri.TryParse(text, out var uri, out var fault))
            return uri;
        errors.Add($"{raw.Source("cluster-store")}: {fault}");
        return new ClusterStoreUri.Sqlite("");
    }

    public string AbsolutePath(string name)
    {
        var text = raw.Text(name)!;
        if (!text.StartsWith('/'))
            errors.Add($"{raw.Source(name)}: '{text}' must be an absolute path");
        return text;
    }

    /// <summary>Reads the path of a unix socket, which has at most 107 bytes (unix(7), sun_path).</summary>
    public string SocketPath(string name)
    {
        var text = AbsolutePath(name);
        if (Encoding.UTF8.GetByteCount(text) is > 107 and var length)
            errors.Add($"{raw.Source(name)}: the path of a unix socket has at most 107 bytes, this one {length}");
        return text;
    }

    /// <summary>The wildcard endpoint: IPv6's, on which Kestrel also accepts IPv4, or IPv4's if the kernel has no IPv6.</summary>
    public static IPEndPoint AllAddresses(int port) => new(Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any, port);

    /// <summary>Reads an address to listen on. As in Kubernetes' own components, <c>:PORT</c> means all addresses of both families.</summary>
    public IPEndPoint? ListenAddress(string name) =>
        raw.Text(name) is [':', .. var digits] && ushort.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0
            ? AllAddresses(port) : EndPoint(name);

    public IPEndPoint? EndPoint(string name)
    {
        var text = raw.Text(name)!;
        if (text == "off")
            return null;
        if (text.Contains(':') && IPEndPoint.TryParse(text, out var endPoint) && endPoint.Port > 0)
            return endPoint;
        errors.Add($"{raw.Source(name)}: '{text}' is not ADDRESS:PORT or off");
        return null;
    }

    public Retention RetentionOf(string name)
    {
        var (age, size) = (raw.Text($"{name}-retention")!, raw.Text($"{name}-size")!);
        if (!Retention.TryParseAge(age, out var maxAge) || maxAge < TimeSpan.FromMinutes(1))
            errors.Add($"{raw.Source($"{name}-retention")}: '{age}' must be {Retention.AgeRule}, and at least a minute");
        if (!Retention.TryParseSize(size, out var maxBytes) || maxBytes < 1 << 20)
            errors.Add($"{raw.Source($"{name}-size")}: '{size}' must be {Retention.SizeRule}, and at least 1MiB");
        return new Retention(maxAge, maxBytes);
    }

    public TimeSpan Duration(string name, TimeSpan min, TimeSpan max)
    {
        var text = raw.Text(name)!;
        var unit = text.EndsWith("ms", StringComparison.Ordinal) ? "ms" : text.Length > 0 ? text[^1..] : "";
        var seconds = unit switch { "ms" => 0.001, "s" => 1, "m" => 60, "h" => 3600, "d" => 86_400, _ => 0.0 };
        if (seconds > 0
            && double.TryParse(text.AsSpan(0, text.Length - unit.Length), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number))
        {
            // Compare as numbers: a TimeSpan can't hold more than about ten million days.
            if (number * seconds >= min.TotalSeconds && number * seconds <= max.TotalSeconds)
                return TimeSpan.FromSeconds(number * seconds);
        }
        errors.Add($"{raw.Source(name)}: '{text}' is not a time from {min.TotalSeconds:0}s to {max.TotalSeconds:0}s, like 500ms, 10s or 5m");
        return min;
    }
}
