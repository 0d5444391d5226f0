using System.Text;

namespace Fabric.EndToEnd;

/// <summary>Which pod reaches which other one, and on which port.</summary>
/// <remarks>
/// Written as restrictions: <c>to x/a: x/b, y/* tcp/80</c> says that x/a is reached by x/b on all ports and by the pods of y on one, and by nobody else;
/// <c>from x/a: none</c> that it reaches nobody. What no line is about reaches everything.
/// </remarks>
public sealed class Reach
{
    private readonly HashSet<(string From, string To, string Port)> _denied;

    private Reach(HashSet<(string From, string To, string Port)> denied) => _denied = denied;

    public static string[] Namespaces { get; } = ["x", "y", "z"];

    public static string[] Names { get; } = ["a", "b", "c"];

    public static int[] Ports { get; } = [80, 81];

    public static string[] Pods { get; } = [.. Namespaces.SelectMany(ns => Names.Select(name => $"{ns}/{name}"))];

    public static Service[] Services { get; } =
        [.. from udp in (bool[])[false, true] from port in Ports from v6 in (bool[])[false, true] select new Service(udp, port, v6)];

    public static Reach Everything { get; } = Parse("");

    public static Reach Parse(string text)
    {
        var denied = new HashSet<(string, string, string)>();
        foreach (var line in text.Split(['\n', ';'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var (head, allowed) = (line[..line.IndexOf(':', StringComparison.Ordinal)].Split(' '), line[(line.IndexOf(':', StringComparison.Ordinal) + 1)..]);
            var others = allowed.Split(',', StringSplitOptions.TrimEntries).Where(o => o != "none").Select(o => o.Split(' ')).ToArray();
            foreach (var pod in Pods.Where(p => Matches(head[1], p)))
            {
                foreach (var other in Pods.Where(p => p != pod))
                {
                    foreach (var port in Services.Select(s => s.PortText).Distinct())
                    {
                        if (!others.Any(o => Matches(o[0], other) && (o.Length == 1 || o[1..].Contains(port))))
                            denied.Add(head[0] == "to" ? (other, pod, port) : (pod, other, port));
                    }
                }
            }
        }
        return new Reach(denied);
    }

    public bool Allows(string from, string to, Service service) => !_denied.Contains((from, to, service.PortText));

    /// <summary>A table for each service in which something is not as expected: <c>+</c> reaches, <c>-</c> does not, and what is wrong stands out.</summary>
    public string Describe(IReadOnlySet<(string From, string To, Service Service)> wrong)
    {
        var text = new StringBuilder();
        foreach (var service in wrong.Select(w => w.Service).Distinct().OrderBy(s => s.ToString(), StringComparer.Ordinal))
        {
            text.Append($"\n{service}, from (rows) to (columns); WAS what came instead of the expected\n      ").AppendJoin("  ", Pods).Append('\n');
            foreach (var from in Pods)
            {
                text.Append(from).Append("  ").AppendJoin("", Pods.Select(to => from == to ? ".    "
                    : wrong.Contains((from, to, service)) ? Allows(from, to, service) ? "WAS- " : "WAS+ "
                    : Allows(from, to, service) ? "+    " : "-    ")).Append('\n');
            }
        }
        return text.ToString();
    }

    private static bool Matches(string pattern, string pod)
    {
        if (pattern == "*")
            return true;
        var (wanted, its) = (pattern.Split('/'), pod.Split('/'));
        return wanted[0] is "*" || wanted[0] == its[0] ? wanted[1] is "*" || wanted[1] == its[1] : false;
    }
}
