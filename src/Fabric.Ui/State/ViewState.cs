using System.Globalization;
using Fabric.Messages;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Routing;
using Microsoft.AspNetCore.WebUtilities;

namespace Fabric.Ui.State;

/// <summary>What the whole page looks at: a moment and a selection. Both are in the address, so a view can be sent as a link.</summary>
/// <remarks>
/// One for each open browser tab; inject it. A view reads what it needs from here, and computes anew on <see cref="Changed"/>
/// (<see cref="View"/> does that for components). A view may keep parameters of its own in the address: <c>state["port"]</c> reads one,
/// <see cref="Set"/> writes them. <see cref="Link"/> leads to another view of the same moment.
/// </remarks>
public sealed class ViewState : IDisposable
{
    public const string MomentParameter = "at";
    public const string SelectionParameter = "on";

    private readonly NavigationManager _navigation;
    private ParsedAddress? _parsed;

    public ViewState(NavigationManager navigation)
    {
        _navigation = navigation;
        navigation.LocationChanged += Follow;
    }

    /// <summary>Moment, selection or a view's parameter has changed. Raised on the tab's own thread of work.</summary>
    public event Action? Changed;

    /// <summary>The moment that is shown; null: now, which goes on.</summary>
    public DateTimeOffset? At => Moment(MomentParameter);

    /// <summary>The moment as the journals' questions take it; null: the newest.</summary>
    public EventBound? Bound => At is { } at ? new EventBound(null, at) : null;

    /// <summary>What is selected: a pod, a node, a policy; null: nothing.</summary>
    public Selection? On => Selection.Parse(this[SelectionParameter]);

    /// <summary>A parameter in the address; null: it is not there.</summary>
    public string? this[string parameter] => ReadParameters().GetValueOrDefault(parameter);

    /// <summary>A parameter's moment; null: it is none, or one so far off that the hours around it can't be told.</summary>
    public DateTimeOffset? Moment(string parameter) => DateTimeOffset.TryParse(
        this[parameter], CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal, out var moment)
        && moment.Year is >= 1970 and < 9999 ? moment : null;

    /// <summary>Shows another moment everywhere on the page; null: now.</summary>
    public void GoTo(DateTimeOffset? at) => Set((MomentParameter, at is { } time ? Rfc3339TimeConverter.Text(time) : null));

    public void Select(Selection? on) => Set((SelectionParameter, on?.ToString()));

    /// <summary>Writes parameters into the address; null takes one out. The browser's history keeps one entry for a view.</summary>
    public void Set(params (string Name, string? Value)[] parameters) =>
        _navigation.NavigateTo(_navigation.GetUriWithQueryParameters(parameters.ToDictionary(p => p.Name, p => (object?)p.Value)), replace: true);

    /// <summary>The address of a view at the same moment and with the same selection, unless the parameters say otherwise.</summary>
    public string Link(string path, params (string Name, string? Value)[] parameters)
    {
        var all = new Dictionary<string, string?> { [MomentParameter] = this[MomentParameter], [SelectionParameter] = this[SelectionParameter] };
        foreach (var (name, value) in parameters)
            all[name] = value;
        return QueryHelpers.AddQueryString(path, all.Where(p => p.Value is not null));
    }

    /// <summary>The address of this view with some parameters changed; null takes one out.</summary>
    public string Here(params (string Name, string? Value)[] parameters) =>
        _navigation.ToBaseRelativePath(_navigation.GetUriWithQueryParameters(parameters.ToDictionary(p => p.Name, p => (object?)p.Value)));

    public void Dispose() => _navigation.LocationChanged -= Follow;

    private void Follow(object? sender, LocationChangedEventArgs e) => Changed?.Invoke();

    /// <summary>Follows the address itself, because the router opens a new page before <see cref="Follow"/> is called.</summary>
    private Dictionary<string, string> ReadParameters()
    {
        var (address, parsed) = (_navigation.Uri, _parsed);
        if (parsed?.Address != address)
        {
            _parsed = parsed = new ParsedAddress(address,
                QueryHelpers.ParseQuery(new Uri(address).Query).ToDictionary(q => q.Key, q => q.Value.ToString(), StringComparer.Ordinal));
        }
        return parsed.Parameters;
    }

    private sealed record ParsedAddress(string Address, Dictionary<string, string> Parameters);
}
